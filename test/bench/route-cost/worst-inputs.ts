import type { TeamInput } from './team-input.ts';

/** The costliest inputs that are known. The search begins with them. */
export const worstInputs: readonly TeamInput[] = [
  { filter: 'strip', items: 25, bound: 1_000 },
  { condition: 'headers', conditions: 25, bound: 1_000, textLength: 4_000, values: 50 },
  { path: 'regex', paths: 7, repeats: 4, bound: 1_000, objects: 6 },
  { path: 'regex', paths: 600, atom: '.*[a-z]*', textLength: 4_000, objects: 5, host: 'shared' },
  { hosts: 6_000, objects: 5 },
  { paths: 8_000, objects: 13, host: 'shared' },
  { paths: 4_000, backends: 4_000, objects: 6 },
  { objects: 500 },
  { filter: 'allowlist', items: 10_000, paths: 4, backends: 4, objects: 5 },
  { filter: 'headers', items: 10_000, chain: 2 },
  { key: '4096', secrets: 50, hosts: 50, certificates: 16, names: 200 },
  { kind: 'HTTPRoute', hosts: 16, paths: 128, backends: 16, objects: 50 },
];
