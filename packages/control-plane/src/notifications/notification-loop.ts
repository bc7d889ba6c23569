import { hash } from 'node:crypto';
import { resources } from '@berth/api';
import {
  type ControlPlaneHealth,
  clusterHealth,
  type ListObjects,
  type NotificationSettings,
  notificationSecret,
  notificationSettingsOf,
} from '@berth/api/health';
import type { RouteTraffic } from '@berth/api/ingress';
import type { RouteFailures } from '@berth/api/requests';
import type { ObjectCache } from '@berth/registry';
import { type Fence, prefixRange, type Store } from '@berth/store';
import { holdsSlot, isUnfinished, type UpgradeState } from '@berth/upgrade';
import { RetryLoop, type World } from '@berth/world';
import type { Logger } from 'pino';
import { type Notification, payloadOf, shortened } from './notification-formats.ts';
import { checkIntervalMs, durablePart, type NotificationRecord, nextRecord } from './notification-record.ts';
import { acceptsWrites, observeProblems } from './problem-observation.ts';
import { type CallReceiver, RejectedCall } from './receiver-client.ts';

interface NotificationOptions {
  readonly cache: Pick<ObjectCache, 'of' | 'onChange' | 'waitFor'>;
  readonly store: Pick<Store, 'clusterId' | 'range' | 'txn'>;
  readonly fence: Fence;
  readonly world: World;
  readonly log: Pick<Logger, 'warn'>;
  readonly monitor: { check(): Promise<ControlPlaneHealth> };
  readonly call: CallReceiver;
  traffic(): readonly RouteTraffic[];
  failures?(): readonly RouteFailures[];
  upgradeState(): Promise<UpgradeState>;
}

interface StoredRecord extends NotificationRecord {
  /** A digest of the Secret's UID and URL. Another receiver begins with an empty record. */
  readonly receiver: string;
}

const recordKey = '/berth/notifications/record';
const heartbeatIntervalMs = 60_000;
const retryMsMax = 60_000;

/** The leader's task. It has no timer unless the Secret exists. */
export function startNotifications(options: NotificationOptions): AsyncDisposable {
  const { cache, store } = options;
  const secretKey = `${notificationSecret.namespace}/${notificationSecret.name}`;
  const secrets = cache.of(resources.secrets);
  const stack = new AsyncDisposableStack();
  let running: Disposable | undefined;
  const restart = async (): Promise<void> => {
    running?.[Symbol.dispose]();
    const secret = secrets.get(secretKey);
    if (secret === undefined) return;
    const settings = notificationSettingsOf(secret);
    const receiver = hash('sha256', secret.metadata.uid + settings.url);
    const { kvs, revision } = await store.range({ ...prefixRange(recordKey), consistency: { kind: 'linearizable' } });
    await cache.waitFor(revision);
    const stored = kvs
      .map(({ value }) => JSON.parse(Buffer.from(value).toString()) as StoredRecord)
      .find((each) => each.receiver === receiver);
    if (!stack.disposed) running = notify(options, settings, stored ?? { receiver, entries: [], unsent: [] });
  };
  const loop = new RetryLoop('notifications', restart, { ...options, retryMsMax, defers: true });
  // Neither a shutdown nor the next term waits for an attempt.
  stack.defer(() => loop[Symbol.dispose]());
  stack.defer(() => running?.[Symbol.dispose]());
  stack.use(
    cache.onChange(
      ({ key }) => {
        if (key === secretKey) loop.request();
      },
      { resources: [resources.secrets.resource] },
    ),
  );
  if (secrets.get(secretKey) !== undefined) loop.request();
  return stack;
}

/** The loops are independent, so a failing receiver stops no check, and a full disk stops no message. */
function notify(options: NotificationOptions, settings: NotificationSettings, stored: StoredRecord): Disposable {
  const { cache, call, fence, monitor, store, world } = options;
  const stack = new DisposableStack();
  const { signal } = stack.adopt(new AbortController(), (closing) => closing.abort());
  const loop = (name: 'notifications' | 'notificationRecord' | 'heartbeat', work: () => Promise<unknown>): RetryLoop =>
    stack.use(new RetryLoop(name, work, { ...options, retryMsMax }));
  const list: ListObjects = (kind) => cache.of(kind).list();
  let record: NotificationRecord = stored;

  const saving = loop('notificationRecord', () => {
    const value = Buffer.from(JSON.stringify({ ...durablePart(record), receiver: stored.receiver }));
    const success = [{ kind: 'put', key: recordKey, value }] as const;
    return store.txn({ compare: [], success, fence, cause: 'controller:notifications' });
  });
  const sending = loop('notifications', async () => {
    if (record.unsent.length === 0) return;
    const done = await sendFirstAccepted(record.unsent, (message) =>
      call(settings.url, payloadOf(settings.format, message, store.clusterId), signal),
    );
    if (done.length > 1)
      options.log.warn({ count: done.length - 1 }, 'dropped notifications that the receiver rejects');
    record = { ...record, unsent: record.unsent.filter((each) => !done.includes(each)) };
    saving.request();
    sending.request();
  });
  const checking = loop('notifications', async () => {
    const { reboots, upgrade } = await options.upgradeState();
    const health = clusterHealth(
      list,
      await monitor.check(),
      world.clock.wallMs(),
      options.traffic(),
      options.failures?.(),
    );
    const isRestarting = isUnfinished(upgrade) || reboots.some(holdsSlot);
    const { entries, unsent } = durablePart(record);
    record = nextRecord(record, { ...observeProblems(health, list), isRestarting }, world.clock.wallMs());
    if (record.unsent !== unsent) for (const each of [saving, sending]) each.request();
    else if (durablePart(record).entries.length !== entries.length) saving.request();
    checking.requestAfter(checkIntervalMs);
  });
  const heartbeat = loop('heartbeat', async () => {
    if (settings.heartbeat === undefined) return;
    if (acceptsWrites(await monitor.check()) && !signal.aborted) await call(settings.heartbeat, undefined, signal);
    heartbeat.requestAfter(heartbeatIntervalMs);
  });
  for (const each of [sending, checking, heartbeat]) each.request();
  return stack;
}

/** Returns the accepted message and the rejected ones before it. A receiver that rejects all of them loses none. */
async function sendFirstAccepted(
  messages: readonly Notification[],
  send: (message: Notification) => Promise<void>,
): Promise<readonly Notification[]> {
  let rejection: unknown;
  for (const [index, message] of messages.entries())
    for (const form of [message, shortened(message)]) {
      try {
        await send(form);
        return messages.slice(0, index + 1);
      } catch (error) {
        if (!(error instanceof RejectedCall)) throw error;
        rejection = error;
      }
    }
  throw rejection;
}
