import { parentPort, workerData } from 'node:worker_threads';
import { joinCluster } from '@berth/control-plane';
import { openHollowNode } from '../../support/node-agent/hollow-node.ts';

/** The input of this worker thread. */
export interface HollowAgentsData {
  /** The URL of the server's API. */
  readonly url: string;
  readonly token: string;
  readonly nodes: number;
  readonly podsPerNode: number;
}

/** The join timeout, which allows for a hundred concurrent joins on one machine. */
const joinMs = 120_000;

async function connect({ podsPerNode, token, url }: HollowAgentsData, at: number): Promise<void> {
  const nodeName = `hollow-${at}`;
  const joined = await joinCluster({ url, token, name: nodeName, timeoutMs: joinMs });
  await openHollowNode({
    identity: { ...joined, nodeName },
    capacity: { cpu: '1000', memory: '4000Gi', pods: String(podsPerNode) },
    onRemoved(reason) {
      throw new Error(`${nodeName} was removed: ${reason}`);
    },
  });
}

const data = workerData as HollowAgentsData;
await Promise.all(Array.from({ length: data.nodes }, (_, at) => connect(data, at)));
parentPort?.postMessage('connected');
