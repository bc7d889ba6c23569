import { boundedRange, inRange } from '../key-range.ts';
import { revision } from '../revision.ts';
import type { StoredResult } from '../state/session-table.ts';
import type { KeyValue, Operation, OperationResponse, StoreEvent, TxnRequest, TxnResponse } from '../store.ts';
import { StoreError } from '../store-error.ts';
import { unreachable } from '../unreachable.ts';
import type { History } from './history.ts';

/**
 * Rebuilds the response to a transaction that this server received as part of a snapshot, so that only its result is
 * known. Changes and previous values come from the history. Reads see the state after the transaction.
 */
export async function duplicateResponse(
  history: History,
  request: TxnRequest,
  result: StoredResult,
): Promise<TxnResponse> {
  const { outcome } = result;
  if (outcome !== 'succeeded' && outcome !== 'failed')
    throw new StoreError(outcome, 'the transaction was rejected when it was first applied');
  const at = revision(result.revision);
  const operations = outcome === 'succeeded' ? request.success : (request.failure ?? []);
  const changes = operations.some(({ kind }) => kind !== 'range');
  try {
    const events = changes ? ((await history.at(at))?.events ?? []) : [];
    const responses: OperationResponse[] = [];
    for (const operation of operations) responses.push(await answer(history, operation, result, events));
    return { succeeded: outcome === 'succeeded', revision: at, responses };
  } catch (error) {
    throw new StoreError(
      'timeout',
      'the write was applied, but its response was lost: read the keys to see the result',
      {
        cause: error,
      },
    );
  }
}

async function answer(
  history: History,
  operation: Operation,
  result: StoredResult,
  events: readonly StoreEvent[],
): Promise<OperationResponse> {
  switch (operation.kind) {
    case 'put':
      return {
        kind: 'put',
        previous: events.find((event) => event.kind === 'put' && event.kv.key === operation.key)?.previous,
      };
    case 'delete': {
      const range = boundedRange(operation);
      const previous: KeyValue[] = [];
      for (const event of events)
        if (event.kind === 'delete' && inRange(range, event.key) && event.previous !== undefined)
          previous.push(event.previous);
      return { kind: 'delete', previous };
    }
    case 'range':
      return { kind: 'range', kvs: await history.stateAt(boundedRange(operation), revision(result.revision)) };
    default:
      return unreachable(operation);
  }
}
