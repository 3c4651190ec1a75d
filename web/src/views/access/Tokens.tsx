// Issuing and revoking tokens.

import { useState } from 'preact/hooks';
import { del, post } from '../../api/client';
import { Act, Copyable, Panel, Select, Sign, Table } from '../../parts/basic';
import { identity } from '../../session';
import { mayWrite } from '../../state';
import { authPath, type Apply, type Token, type User } from './types';

const day = 86_400;
const lifetimes = Object.entries({ '1 hour': 3600, '1 day': day, '30 days': 30 * day, '1 year': 365 * day, never: '' }).map(([label, seconds]) => ({ label, value: String(seconds) }));
const dated = (time: string) => new Date(time).toLocaleString();

function Issue({ users, apply }: { users: User[]; apply: Apply }) {
  const [user, setUser] = useState('');
  const [ttl, setTtl] = useState(String(30 * day));
  const [issued, setIssued] = useState<(Token & { token: string }) | null>(null);
  const issue = () => apply(post<Token & { token: string }>('/v1/auth/tokens', { user, ...(ttl && { ttl: Number(ttl) }) })).then(setIssued);
  return (
    <div class="form">
      <div class="tools">
        <Select label="User" value={user} onChange={setUser} choices={[{ value: '', label: 'choose…' }, ...users.map(({ name }) => ({ value: name, label: name }))]} />
        <Select label="Expires after" value={ttl} onChange={setTtl} choices={lifetimes} />
        <Act allowed disabled={!user} run={issue}>Create token</Act>
      </div>
      {issued && (
        <div role="status" aria-label="New token">
          <Sign mood="warning">Copy the token of {issued.user} now. It cannot be shown again.</Sign> <button type="button" class="link" onClick={() => setIssued(null)}>Hide</button>
          <Copyable name="token" text={issued.token} />
        </div>
      )}
    </div>
  );
}

export function Tokens({ tokens, users, apply }: { tokens: Token[]; users: User[]; apply: Apply }) {
  const own = ({ id }: Token) => id === identity.value.token_id;
  return (
    <Panel title="Tokens" wide>
      {mayWrite.value && <Issue users={users} apply={apply} />}
      <Table
        label="Tokens"
        rows={tokens}
        id={(token) => token.id}
        empty="No tokens."
        columns={[
          { name: 'ID', cell: (token) => <><code>{token.id}</code>{own(token) && ' (yours)'}</> },
          { name: 'User', by: (token) => token.user, cell: (token) => token.user },
          { name: 'Created', by: (token) => token.created, cell: (token) => dated(token.created) },
          { name: 'Expires', by: (token) => token.expires, cell: (token) => (token.expires ? dated(token.expires) : 'never') },
          { name: 'Actions', number: true, cell: (token) => <Act allowed kind="danger" sure={own(token) ? 'Revoke and sign out' : 'Confirm revoke'} run={() => apply(del(authPath('tokens', token.id)))}>Revoke</Act> },
        ]}
      />
    </Panel>
  );
}
