import { readdir } from 'node:fs/promises';
import type { World } from '@berth/world';
import { readKernelFile } from '../host/kernel-files.ts';

/** The workers of earlier configurations that may keep serving their streams. A further reload stops one of them. */
export const oldWorkersMax = 32;
/** After a reload, the master executes itself again, and does not answer for a moment. */
const retryMs = 1000;

/** Sends a command to HAProxy's master process. */
type Send = (command: string) => Promise<string>;

/** Call it before a reload. If the master does not answer, as one that 0.2.0 started, the oldest stop. */
export async function stopSurplusWorkers(masterPid: number, send: Send, timers: World['timers']): Promise<void> {
  const pids = await surplusWorkers(send).catch(async () => {
    const oldest = async () => (await childrenOf(masterPid)).slice(0, -oldWorkersMax);
    if ((await oldest()).length === 0) return [];
    await timers.sleep(retryMs);
    return surplusWorkers(send).catch(oldest);
  });
  // A worker may have exited in the meantime.
  await Promise.allSettled(pids.map(async (pid) => process.kill(pid, 'SIGTERM')));
}

export async function oldWorkerPids(send: Send): Promise<number[]> {
  const [, list = ''] = (await send('show proc')).split('# old workers');
  return [...list.matchAll(/^(\d+)\s+worker/gm)].map(([, pid]) => Number(pid));
}

/** The oldest comes first. */
async function childrenOf(parentPid: number): Promise<readonly number[]> {
  const children: { readonly pid: number; readonly startTicks: number }[] = [];
  for (const pid of (await readdir('/proc')).map(Number).filter(Number.isInteger)) {
    const stat = await readKernelFile(`/proc/${pid}/stat`).catch(() => '');
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    if (Number(fields[1]) === parentPid) children.push({ pid, startTicks: Number(fields[19]) });
  }
  return children.sort((a, b) => a.startTicks - b.startTicks).map(({ pid }) => pid);
}

/**
 * The PIDs of the old workers that must stop before the next reload. Each namespace has the same weight, divided among
 * the workers in which it has open requests. A namespace that keeps many workers therefore loses its own first.
 */
async function surplusWorkers(send: Send): Promise<readonly number[]> {
  const pids = await oldWorkerPids(send);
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
