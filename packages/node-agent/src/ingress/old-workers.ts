/** The workers of earlier configurations that may keep serving their streams. A further reload stops one of them. */
export const oldWorkersMax = 32;

/** Sends a command to HAProxy's master process. */
type Send = (command: string) => Promise<string>;

/**
 * The PIDs of the old workers that must stop before the next reload. Each namespace has the same weight, divided among
 * the workers in which it has open requests. A namespace that keeps many workers therefore loses its own first.
 */
export async function surplusWorkers(send: Send): Promise<readonly number[]> {
  const [, list = ''] = (await send('show proc')).split('# old workers');
  const pids = [...list.matchAll(/^(\d+)\s+worker/gm)].map(([, pid]) => Number(pid));
  if (pids.length < oldWorkersMax) return [];
  const users = new Map<number, readonly string[]>();
  for (const pid of pids) users.set(pid, namespacesIn(await send(`@!${pid} show table shares`).catch(() => '')));
  const uses = Map.groupBy([...users.values()].flat(), (namespace) => namespace);
  const weightOf = (pid: number) =>
    (users.get(pid) ?? []).reduce((sum, namespace) => sum + 1 / (uses.get(namespace)?.length ?? 1), 0);
  return pids.sort((a, b) => weightOf(a) - weightOf(b)).slice(0, pids.length - oldWorkersMax + 1);
}

/** A worker that serves only one namespace has no table. */
function namespacesIn(table: string): readonly string[] {
  if (!table.includes('# table')) return [''];
  return [...table.matchAll(/key=(\w+) .*conn_cur=[1-9]/g)].map(([, namespace = '']) => namespace);
}
