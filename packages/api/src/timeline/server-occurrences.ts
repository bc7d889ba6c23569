import { type Node, readyCondition } from '../core/v1/node.ts';
import type { Occurrence } from './occurrence.ts';

/** What the change of a node means for the stacks that have replicas or data on it. */
export function serverOccurrences(before: Node, after: Node): readonly Occurrence[] {
  const node = after.metadata.name;
  const found: Occurrence[] = [];
  const [wasReady, ready] = [readyCondition(before)?.status, readyCondition(after)];
  if (ready?.status === 'Unknown' && wasReady !== 'Unknown')
    found.push({ reason: 'ServerLost', text: `server ${node} is lost: it no longer reports to the cluster` });
  if (ready?.status === 'False' && wasReady !== 'False')
    found.push({
      reason: 'ServerLost',
      text: `server ${node} cannot run containers: ${ready.message ?? ready.reason}`,
    });
  if (ready?.status === 'True' && wasReady !== undefined && wasReady !== 'True')
    found.push({ reason: 'ServerReturned', text: `server ${node} is back` });
  // Nobody can record the loss of the only server, so this is all that a power cut leaves.
  const [lastBoot, boot] = [before, after].map(({ status }) => status?.nodeInfo?.bootID);
  if (lastBoot && boot && lastBoot !== boot)
    found.push({ reason: 'ServerRestarted', text: `server ${node} was down, and has booted again` });
  const [wasFull, full] = [before, after].map(({ status }) =>
    status?.conditions?.find((each) => each.type === 'DiskPressure' && each.status === 'True'),
  );
  if (full && !wasFull) found.push({ reason: 'DiskFull', text: `a disk of server ${node} is full: ${full.message}` });
  if (wasFull && !full) found.push(freedDisk(node));
  return found.map((each) => ({ ...each, node }));
}

/** A server refuses writes before its node reports a full disk, so it has to say itself that its space is running out. */
export function serverDiskOccurrence(node: string, shortage: string | undefined): Occurrence {
  if (shortage === undefined) return freedDisk(node);
  return { reason: 'DiskLow', text: `a disk of server ${node} is almost full: ${shortage}`, cause: node, node };
}

function freedDisk(node: string | undefined): Occurrence {
  return { reason: 'DiskFreed', text: `server ${node} has free disk space again`, node };
}
