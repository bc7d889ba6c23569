import type { TeamInput } from './team-input.ts';

/** The costliest inputs that are known. The search begins with them. */
export const worstInputs: readonly TeamInput[] = [
  { filter: 'strip', items: 16, bound: 1_000 },
  { condition: 'headers', conditions: 24, bound: 1_000, textLength: 4_000, values: 50 },
  { path: 'regex', paths: 6, repeats: 4, bound: 1_000, objects: 6 },
  { path: 'regex', paths: 600, atom: '.*[a-z]*', textLength: 4_000, objects: 5, host: 'shared' },
  { hosts: 2_000, objects: 4 },
  { paths: 5_900, objects: 4, host: 'shared' },
  { paths: 2_500, backends: 2_500, objects: 5 },
  { kind: 'HTTPRoute', hosts: 16, objects: 500 },
  { filter: 'allowlist', items: 10_000, paths: 4, backends: 4, objects: 5 },
  { filter: 'cors', items: 1_000, paths: 4, backends: 4, textLength: 200 },
  { key: '4096', secrets: 10, hosts: 10, certificates: 16, names: 200 },
  { kind: 'HTTPRoute', hosts: 16, paths: 128, backends: 16, objects: 12 },
];
