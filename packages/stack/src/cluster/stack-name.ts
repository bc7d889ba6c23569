const nameForm = /^[a-z0-9](?:[-a-z0-9]{0,51}[a-z0-9])?$/;
const lengthMax = 53;

/** A stack name must be valid as a namespace and as a label value. */
export function checkStackName(name: string): void {
  if (nameForm.test(name)) return;
  if (name.length > lengthMax)
    throw new Error(`a stack name must have at most ${lengthMax} characters; got one with ${name.length}`);
  const near = name
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .replaceAll(/^-|-$/g, '');
  const hint = nameForm.test(near) ? `, e.g. ${near}` : '';
  throw new Error(`a stack name must consist of lowercase letters, digits and hyphens${hint}; got "${name}"`);
}
