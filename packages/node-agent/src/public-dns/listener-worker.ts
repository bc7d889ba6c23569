import { parentPort } from 'node:worker_threads';
import { lowerPriority, realWorld } from '@berth/world';
import type { ListenerState, ListenerUpdate } from './listener-thread.ts';
import type { SiteConditions } from './proxy-choice.ts';
import { PublicListener } from './public-listener.ts';
import { answerQuestion } from './zone-answer.ts';
import { ZoneIndex } from './zone-index.ts';

const parent = parentPort;
if (parent === null) throw new Error('listener-worker.ts must run in a worker thread');

// A thread inherits the agent's raised priority. On Linux, 0 means the calling thread.
lowerPriority(0);

const index = new ZoneIndex();
const sockets = new Map<string, Disposable>();
/** Set before the first socket is opened. */
let conditions: SiteConditions;
const listener = new PublicListener((question) => answerQuestion(index, conditions, question), realWorld);

async function apply({ addresses, changes, port, ...update }: ListenerUpdate): Promise<ListenerState> {
  ({ conditions } = update);
  index.apply(changes);
  for (const [address, socket] of sockets)
    if (!addresses.includes(address) && sockets.delete(address)) socket[Symbol.dispose]();
  const errors = new Map<string, string>();
  for (const address of addresses.filter((each) => !sockets.has(each)))
    await listener.listen(address, port).then(
      (socket) => sockets.set(address, socket),
      ({ code, message }: NodeJS.ErrnoException) => errors.set(address, code ?? message),
    );
  const counts = new Map(listener.counts);
  listener.counts.clear();
  return { errors, counts, challenges: [...index.challenges.values()].flat() };
}

parent.on('message', async (update: ListenerUpdate) => parent.postMessage(await apply(update)));
