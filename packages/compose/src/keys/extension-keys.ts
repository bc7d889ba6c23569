import { nameSuggestion } from '@berth/api';

const places: ReadonlyMap<string, string> = new Map([
  ['x-berth-accept', 'top'],
  ['x-berth-autoscale', 'services'],
  ['x-berth-backup', 'services volumes top'],
  ['x-berth-canary', 'services'],
  ['x-berth-canary-preview', 'services'],
  ['x-berth-copy', 'services'],
  ['x-berth-host', 'services'],
  ['x-berth-pin', 'services'],
  ['x-berth-restart-unhealthy', 'services top'],
  ['x-berth-schedule', 'services'],
  ['x-berth-size', 'volumes'],
  ['x-berth-snapshots', 'top'],
  ['x-berth-traffic', 'services'],
]);

/** Why a key that looks like one of Berth's has no effect. `section` is set for the keys directly in one of its members, and is `top` for those of the file. */
export function extensionProblem(name: string, section: string | undefined): string | undefined {
  const allowed = places.get(name)?.split(' ');
  const where = allowed?.map((each) => (each === 'top' ? 'at the top of the file' : `directly under ${each}.NAME`));
  if (allowed !== undefined)
    return allowed.includes(section ?? '') ? undefined : `this key belongs ${where?.join(', or ')}`;
  const known = [...places.keys()];
  const suggestion = nameSuggestion(name, known);
  if (suggestion !== '') return `unknown key${suggestion}`;
  return /^x-berth|^x-+b[ehrt]{3,4}[-_]+host/i.test(name)
    ? `unknown key; expected one of ${known.join(', ')}`
    : undefined;
}
