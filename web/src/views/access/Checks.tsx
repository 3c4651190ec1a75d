// A group of check boxes that edits a list of names.

export function Checks<Name extends string>({ label, all, chosen, onChange }: { label: string; all: readonly Name[]; chosen: Name[]; onChange: (chosen: Name[]) => void }) {
  const toggle = (name: Name) => onChange(chosen.includes(name) ? chosen.filter((other) => other !== name) : [...chosen, name]);
  return (
    <fieldset class="checks">
      <legend class="unseen">{label}</legend>
      {all.map((name) => <label key={name}><input type="checkbox" checked={chosen.includes(name)} onChange={() => toggle(name)} />{name}</label>)}
    </fieldset>
  );
}
