import type { ObjectMeta } from '../meta/v1/object-meta.ts';

/** On a pod: its index in the lists of `targetPortsAnnotation`. Without the label, the index is 0. */
export const portIndexLabel = 'berth.dev/port-index';
/** By the name of a port: the container ports that it leads to in different revisions, as in `{"http":[80,8080]}`. */
export const targetPortsAnnotation = 'berth.dev/target-ports';

type Metadata = Pick<ObjectMeta, 'annotations' | 'labels'>;
type PortLists = ReadonlyMap<string, readonly number[]>;

/** The lists are read for every pod and port of a Service. */
const parsed = new WeakMap<Metadata, PortLists>();

export function portIndexOf(pod: Metadata | undefined): number {
  const text = pod?.labels?.[portIndexLabel] ?? '';
  return /^\d{1,4}$/.test(text) ? Number(text) : 0;
}

/** Empty if all revisions use `target`. A list without `target` is outdated, because a user has edited the port. */
export function recordedPorts(owner: Metadata, portName: string | undefined, target: number): readonly number[] {
  const text = owner.annotations?.[targetPortsAnnotation];
  if (text === undefined) return [];
  const lists = parsed.get(owner) ?? parseLists(text);
  parsed.set(owner, lists);
  const list = lists.get(portName ?? '');
  return list?.includes(target) ? list : [];
}

function parseLists(text: string): PortLists {
  const isPort = (port: number): boolean => Number.isInteger(port) && port >= 1 && port <= 65_535;
  try {
    return new Map(Object.entries<number[]>(JSON.parse(text)).filter(([, list]) => list.every(isPort)));
  } catch {
    return new Map();
  }
}
