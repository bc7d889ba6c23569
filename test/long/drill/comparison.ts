import type { Report } from '@berth/scenario';

const scale = (name: string, replicas: number) => ({ scale: { object: `deployment/shop/${name}`, replicas } });
const chaos = (fault: string) => ({ chaos: { faults: [fault], every: '1s' }, for: '1s' });

/** Ten kinds of scenario. Round `n` varies the node, the size and the seed. */
function scenariosOfRound(n: number): Readonly<Record<string, readonly object[]>> {
  const [node, pod] = [`node-${n}`, 'shop/db-0'];
  return {
    [`scale web to ${3 + n}`]: [scale('web', 3 + n)],
    [`delete a pod (seed ${n})`]: [chaos('delete-pod')],
    [`scale huge to ${n}`]: [scale('huge', n)],
    [`drain ${node}`]: [{ drain: { node }, for: '4s' }],
    [`kill a container (seed ${n})`]: [chaos('kill-container')],
    [`move the leadership (${n})`]: [{ moveLeader: {} }],
    [`silence ${node}`]: [{ silence: { node }, for: '7s' }],
    [`delete db-0 (${n})`]: [{ deletePod: { pod } }],
    [`scale web to ${n - 1}`]: [scale('web', n - 1)],
    [`lose ${node}`]: [{ lose: { node }, for: '6s' }],
  };
}

/** `huge` fits on no node, so its scenarios end at their time limit. */
export const scenarios: readonly { readonly title: string; readonly spec: object }[] = [1, 2, 3].flatMap((seed) =>
  Object.entries(scenariosOfRound(seed)).map(([title, steps]) => ({
    title,
    spec: { seed, steps, limits: { namespaces: ['shop'], duration: title.includes('huge') ? '4s' : '60s' } },
  })),
);

const passes = ({ grade }: Report): boolean => grade === 'A' || grade === 'B';

const aspects: Readonly<Record<string, (report: Report) => unknown>> = {
  verdict: passes,
  counts: ({ pods, workloads }) => [
    pods.pending,
    workloads.filter(isAffected).map(({ desired, id, readyAtEnd }) => [id, readyAtEnd, desired]),
  ],
  reasons: ({ findings, workloads }) => [
    findings.map(({ check, subject }) => `${check} ${subject}`).sort(),
    workloads.flatMap(({ causes, pending }) => [...causes, ...pending.map(({ message }) => message)]),
  ],
  services: ({ services }) => services.map(({ name }) => name),
};

function isAffected({ longestMs, lowest, readyAtStart }: Report['workloads'][number]): boolean {
  return longestMs > 0 || lowest !== readyAtStart;
}

/** The aspects in which the reports differ, and whether each recovery time is within 20% or 2 s of its prediction. */
export function compare(predicted: Report, measured: Report): { differences: readonly string[]; isOnTime: boolean } {
  const differences = Object.entries(aspects).flatMap(([name, of]) => {
    const [expected, actual] = [JSON.stringify(of(predicted)), JSON.stringify(of(measured))];
    return expected === actual ? [] : [`${name}: predicted ${expected}, measured ${actual}`];
  });
  const timeOf = ({ workloads }: Report, id: string): number =>
    workloads.find((each) => each.id === id && each.openSinceMs === undefined)?.longestMs ?? 0;
  const isOnTime = [...predicted.workloads, ...measured.workloads].every(
    ({ id }) => Math.abs(timeOf(measured, id) - timeOf(predicted, id)) <= Math.max(2_000, 0.2 * timeOf(predicted, id)),
  );
  return { differences, isOnTime };
}
