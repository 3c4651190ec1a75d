// Roles and their grants.

import { useState } from 'preact/hooks';
import { del, put } from '../../api/client';
import { clusterVerbs, dataVerbs, grantText, type Grant } from '../../model/permissions';
import { Act, Panel, Sign, Table } from '../../parts/basic';
import { mayWrite } from '../../state';
import { Checks } from './Checks';
import { authPath, isAddressable, type Apply, type Role } from './types';

function GrantFields({ grant, label, onChange, onRemove }: { grant: Grant; label: string; onChange: (grant: Grant) => void; onRemove: () => void }) {
  const { bucket, prefix = '', prefix_base64 } = grant;
  return (
    <div class="tools" role="group" aria-label={label}>
      {bucket === undefined ? <span>Cluster</span> : (
        <>
          <label class="field"><span>Bucket</span><input value={bucket} size={12} placeholder="name or *" onInput={(event) => onChange({ ...grant, bucket: event.currentTarget.value })} /></label>
          {prefix_base64 ? <span>Prefix (base64) <code>{prefix_base64}</code></span>
            : <label class="field"><span>Prefix</span><input value={prefix} size={12} placeholder="all keys" onInput={(event) => onChange({ ...grant, prefix: event.currentTarget.value || undefined })} /></label>}
        </>
      )}
      <Checks label="Verbs" all={bucket === undefined ? clusterVerbs : dataVerbs} chosen={grant.verbs} onChange={(verbs) => onChange({ ...grant, verbs })} />
      <button type="button" onClick={onRemove}>Remove</button>
    </div>
  );
}

function RoleForm({ role, roles, apply, onEnd }: { role: Role; roles: Role[]; apply: Apply; onEnd: () => void }) {
  const [name, setName] = useState(role.name);
  const [grants, setGrants] = useState(role.grants);
  const taken = !role.name && roles.some((other) => other.name === name);
  const save = () => apply(put(authPath('roles', name), { grants })).then(onEnd);
  return (
    <div class="form" role="group" aria-label={role.name ? `Role ${role.name}` : 'New role'}>
      <label class="field"><span>Name</span><input value={name} disabled={!!role.name} onInput={(event) => setName(event.currentTarget.value)} /></label>
      {grants.map((grant, i) => (
        <GrantFields key={i} grant={grant} label={`Grant ${i + 1}`} onChange={(next) => setGrants(grants.with(i, next))} onRemove={() => setGrants(grants.toSpliced(i, 1))} />
      ))}
      {taken && <Sign mood="warning">A role of this name exists.</Sign>}
      <div class="buttons">
        <Act allowed kind="main" disabled={!isAddressable(name) || taken} run={save}>Save role</Act>
        <button type="button" onClick={() => setGrants([...grants, { bucket: '', verbs: [] }])}>Add bucket grant</button>
        <button type="button" onClick={() => setGrants([...grants, { verbs: [] }])}>Add cluster grant</button>
        <button type="button" onClick={onEnd}>Cancel</button>
      </div>
    </div>
  );
}

export function Roles({ roles, apply }: { roles: Role[]; apply: Apply }) {
  const [edited, setEdited] = useState<Role | null>(null);
  const actions = (role: Role) => (role.builtin ? <span class="soft">built in</span> : mayWrite.value && isAddressable(role.name) && (
    <div class="buttons">
      <button type="button" onClick={() => setEdited(role)}>Edit</button>
      <Act allowed kind="danger" sure="Confirm delete" run={() => apply(del(authPath('roles', role.name)))}>Delete</Act>
    </div>
  ));
  return (
    <Panel title="Roles" wide aside={mayWrite.value && <button type="button" onClick={() => setEdited({ name: '', grants: [{ bucket: '', verbs: [] }] })}>New role</button>}>
      {edited && <RoleForm key={edited.name} role={edited} roles={roles} apply={apply} onEnd={() => setEdited(null)} />}
      <Table
        label="Roles"
        rows={roles}
        id={(role) => role.name}
        columns={[
          { name: 'Role', by: (role) => role.name, cell: (role) => role.name },
          { name: 'Grants', cell: (role) => <ul>{role.grants.map((grant, i) => <li key={i}>{grantText(grant)}</li>)}</ul> },
          { name: 'Actions', number: true, cell: actions },
        ]}
      />
    </Panel>
  );
}
