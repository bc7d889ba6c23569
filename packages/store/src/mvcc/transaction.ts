import type { StoreEvent } from '../store.ts';

const eventOverheadBytes = 64;

export function eventKey(event: StoreEvent): string {
  return event.kind === 'put' ? event.kv.key : event.key;
}

export function transactionBytes(events: readonly StoreEvent[]): number {
  let bytes = eventOverheadBytes;
  for (const event of events) {
    bytes += eventOverheadBytes + eventKey(event).length + (event.previous?.value.length ?? 0);
    if (event.kind === 'put') bytes += event.kv.value.length;
  }
  return bytes;
}
