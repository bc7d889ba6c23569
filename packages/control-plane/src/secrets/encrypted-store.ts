import { unreachable } from '@berth/api';
import type {
  HistoryPage,
  KeyRange,
  KeyValue,
  Operation,
  OperationResponse,
  RangeResponse,
  Store,
  StoreEvent,
  Transaction,
  WatchSink,
} from '@berth/store';
import { isSecretKey, type SecretEncryption, secretRange } from './secret-encryption.ts';

/**
 * Wraps a store to encrypt Secrets at rest. The log, state, history and snapshots contain only the ciphertext, which is
 * the same on all members. Other values pass through unchanged.
 */
export function encryptedStore(store: Store, encryption: SecretEncryption): Store {
  const events = new WeakMap<StoreEvent, StoreEvent>();
  const decryptAll = (kvs: readonly KeyValue[]): readonly KeyValue[] =>
    kvs.some(({ key }) => isSecretKey(key)) ? kvs.map((kv) => encryption.open(kv)) : kvs;
  const decryptEvent = (event: StoreEvent): StoreEvent => {
    if (!isSecretKey(event.kind === 'put' ? event.kv.key : event.key)) return event;
    const known = events.get(event);
    if (known !== undefined) return known;
    const previous = event.previous && encryption.open(event.previous);
    const opened =
      event.kind === 'put' ? { ...event, kv: encryption.open(event.kv), previous } : { ...event, previous };
    events.set(event, opened);
    return opened;
  };
  const decryptEvents = (all: readonly StoreEvent[]): readonly StoreEvent[] =>
    all.some((event) => decryptEvent(event) !== event) ? all.map(decryptEvent) : all;

  return {
    clusterId: store.clusterId,
    range(request): Promise<RangeResponse> {
      const read = store.range(request);
      if (request.keysOnly === true || !touchesSecrets(request)) return read;
      return read.then((response) => ({ ...response, kvs: decryptAll(response.kvs) }));
    },
    async txn(request) {
      const { failure, success } = request;
      if (!success.some(isOnSecrets) && failure?.some(isOnSecrets) !== true) return await store.txn(request);
      const sealed = (operation: Operation): Operation => encryptedOperation(operation, encryption);
      const response = await store.txn({
        ...request,
        success: success.map(sealed),
        ...(failure === undefined ? {} : { failure: failure.map(sealed) }),
      });
      return { ...response, responses: response.responses.map((each) => decryptResponse(each, decryptAll)) };
    },
    watch: (request, sink) =>
      touchesSecrets(request) ? decryptingWatch(store, request, sink, decryptEvents) : store.watch(request, sink),
    compact: (revision) => store.compact(revision),
    status: () => store.status(),
    onLeadership: (listener) => store.onLeadership(listener),
    revisionAt: (wallMs) => store.revisionAt(wallMs),
    async history(request): Promise<HistoryPage> {
      const page = await store.history(request);
      const open = (change: Transaction): Transaction => ({ ...change, events: decryptEvents(change.events) });
      return { ...page, transactions: page.transactions.map(open) };
    },
    [Symbol.asyncDispose]: () => store[Symbol.asyncDispose](),
  };
}

/** An event that cannot be decrypted ends the watch and is never skipped. */
function decryptingWatch(
  store: Store,
  request: Parameters<Store['watch']>[0],
  sink: WatchSink,
  open: (events: readonly StoreEvent[]) => readonly StoreEvent[],
): Disposable {
  const { bookmark } = sink;
  let failure: Error | undefined;
  return store.watch(request, {
    events(events, revision) {
      let opened: readonly StoreEvent[];
      try {
        opened = open(events);
      } catch (error) {
        failure = error instanceof Error ? error : new Error(String(error));
        return false;
      }
      return sink.events(opened, revision);
    },
    ...(bookmark === undefined ? {} : { bookmark: (revision) => bookmark.call(sink, revision) }),
    end: (reason) => sink.end(failure === undefined ? reason : { kind: 'failed', error: failure }),
  });
}

function encryptedOperation(operation: Operation, encryption: SecretEncryption): Operation {
  if (operation.kind !== 'put' || !isSecretKey(operation.key)) return operation;
  return { ...operation, value: encryption.encrypt(operation.key, operation.value) };
}

function decryptResponse(
  response: OperationResponse,
  open: (kvs: readonly KeyValue[]) => readonly KeyValue[],
): OperationResponse {
  switch (response.kind) {
    case 'put':
      return response.previous === undefined ? response : { ...response, previous: open([response.previous])[0] };
    case 'delete':
      return { ...response, previous: open(response.previous) };
    case 'range':
      return { ...response, kvs: open(response.kvs) };
    default:
      return unreachable(response);
  }
}

function isOnSecrets(operation: Operation): boolean {
  return operation.kind === 'put' ? isSecretKey(operation.key) : touchesSecrets(operation);
}

function touchesSecrets({ from, to }: KeyRange): boolean {
  if (to === undefined) return isSecretKey(from);
  return from < (secretRange.to ?? '') && to > secretRange.from;
}
