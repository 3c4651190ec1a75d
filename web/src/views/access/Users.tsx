// Users and their roles.

import { useState } from 'preact/hooks';
import { del, patch, put } from '../../api/client';
import { bytes } from '../../model/format';
import { Act, Panel, Sign, Table } from '../../parts/basic';
import { mayWrite } from '../../state';
import { Checks } from './Checks';
import { authPath, isAddressable, type Apply, type Role, type User } from './types';

/** Sends only the changed fields. `before` has no name for a new user. */
export async function saveUser(before: User, { name, ...fields }: User): Promise<unknown> {
  const path = authPath('users', name);
  if (!before.name) return put(path, fields);
  const changed = (['roles', 'rate_limit', 'byte_rate_limit'] as const).filter((field) => String(fields[field]) !== String(before[field]));
  return patch(path, Object.fromEntries(changed.map((field) => [field, fields[field] ?? null])));
}

function UserForm({ user, users, roles, apply, onEnd }: { user: User; users: User[]; roles: Role[]; apply: Apply; onEnd: () => void }) {
  const [name, setName] = useState(user.name);
  const [chosen, setChosen] = useState(user.roles);
  const [limit, setLimit] = useState(String(user.rate_limit ?? ''));
  const [byteLimit, setByteLimit] = useState(String(user.byte_rate_limit ?? ''));
  const taken = !user.name && users.some((other) => other.name === name);
  const badLimit = !/^\d*$/.test(limit + byteLimit);
  const save = () => apply(saveUser(user, { name, roles: chosen, rate_limit: limit ? Number(limit) : undefined, byte_rate_limit: byteLimit ? Number(byteLimit) : undefined })).then(onEnd);
  return (
    <div class="form" role="group" aria-label={user.name ? `User ${user.name}` : 'New user'}>
      <div class="tools">
        <label class="field"><span>Name</span><input value={name} disabled={!!user.name} onInput={(event) => setName(event.currentTarget.value)} /></label>
        <label class="field"><span>Requests per second</span><input value={limit} size={9} inputMode="numeric" placeholder="unlimited" onInput={(event) => setLimit(event.currentTarget.value)} /></label>
        <label class="field"><span>Bytes per second</span><input value={byteLimit} size={12} inputMode="numeric" placeholder="unlimited" onInput={(event) => setByteLimit(event.currentTarget.value)} /></label>
      </div>
      <Checks label="Roles" all={[...new Set([...roles.map((role) => role.name), ...user.roles])]} chosen={chosen} onChange={setChosen} />
      {taken && <Sign mood="warning">A user of this name exists.</Sign>}
      {badLimit && <Sign mood="warning">The rate limit must be a whole number.</Sign>}
      <div class="buttons">
        <Act allowed kind="main" disabled={!isAddressable(name) || taken || badLimit} run={save}>Save user</Act>
        <button type="button" onClick={onEnd}>Cancel</button>
      </div>
    </div>
  );
}

function limitsText(user: User): string {
  const limits = [user.rate_limit, user.byte_rate_limit && bytes(user.byte_rate_limit)].filter(Boolean);
  return limits.length ? `${limits.map((limit) => `${limit}/s`).join(' and ')} per node` : 'none';
}

export function Users({ users, roles, apply }: { users: User[]; roles: Role[]; apply: Apply }) {
  const [edited, setEdited] = useState<User | null>(null);
  const actions = (user: User) => mayWrite.value && isAddressable(user.name) && (
    <div class="buttons">
      <button type="button" onClick={() => setEdited(user)}>Edit</button>
      <Act allowed kind="danger" sure="Delete with all tokens" run={() => apply(del(authPath('users', user.name)))}>Delete</Act>
    </div>
  );
  return (
    <Panel title="Users" wide aside={mayWrite.value && <button type="button" onClick={() => setEdited({ name: '', roles: [] })}>New user</button>}>
      {edited && <UserForm key={edited.name} user={edited} users={users} roles={roles} apply={apply} onEnd={() => setEdited(null)} />}
      <Table
        label="Users"
        rows={users}
        id={(user) => user.name}
        empty="No users."
        columns={[
          { name: 'User', by: (user) => user.name, cell: (user) => user.name },
          { name: 'Roles', cell: (user) => user.roles.join(', ') || 'none' },
          { name: 'Rate limit', cell: limitsText },
          { name: 'Actions', number: true, cell: actions },
        ]}
      />
    </Panel>
  );
}
