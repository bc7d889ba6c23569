import * as etcdV3 from '@berth/wire/etcd';
import { type Revision, revision } from '../revision.ts';
import type { Compare, KeyRange, Operation, OperationResponse, TxnRequest, TxnResponse } from '../store.ts';
import { StoreError } from '../store-error.ts';
import { unreachable } from '../unreachable.ts';
import type { EtcdChannel } from './etcd-channel.ts';
import { asciiBytes, type EtcdKeys, noBytes } from './etcd-keys.ts';

/** The time and cause of a transaction, written at the same revision as the caller's changes. */
export interface Stamp {
  readonly wallMs: number;
  readonly cause: string;
}

function encodeStamp(stamp: Stamp): Buffer {
  return Buffer.from(JSON.stringify(stamp));
}

export function decodeStamp(value: Uint8Array): Stamp {
  return JSON.parse(Buffer.from(value).toString()) as Stamp;
}

const { Compare_CompareResult: result, Compare_CompareTarget: target } = etcdV3;

/** Writes `stamp` if the operations beside it change anything. */
type StampOf = (operations: readonly Operation[], stamp: Buffer) => readonly etcdV3.RequestOp[];

/** Executes the caller's transaction together with the write of its stamp. */
export async function sendTxn(
  channel: EtcdChannel,
  keys: EtcdKeys,
  request: TxnRequest,
  stamp: Stamp,
): Promise<TxnResponse> {
  const branches = [request.success, request.failure ?? []].filter(isLongDeletion);
  if (branches.length === 0) {
    const txn = encodeTxn(keys, request, stamp, (operations, text) => stampOperations(keys, operations, text));
    return decodeTxn(keys, request, await channel.txn(fenced(keys, request, txn)));
  }
  for (;;) {
    const answer = await sendLongDeletion(channel, keys, request, stamp, branches);
    if (answer !== undefined) return answer;
  }
}

/** Too many deletions to add an existence check for each: etcd allows 128 operations, including nested ones. */
function isLongDeletion(operations: readonly Operation[]): boolean {
  return operations.length > 60 && !operations.some(({ kind }) => kind === 'put');
}

/**
 * First reads a key that each branch would delete, then writes the stamp on condition that this key still exists.
 * Returns undefined if it was deleted meanwhile. Deletions that match nothing write no stamp.
 */
async function sendLongDeletion(
  channel: EtcdChannel,
  keys: EtcdKeys,
  request: TxnRequest,
  stamp: Stamp,
  branches: readonly (readonly Operation[])[],
): Promise<TxnResponse | undefined> {
  const found = new Map<readonly Operation[], Buffer>();
  for (const branch of branches) {
    const ranges = branch.flatMap((operation) => (operation.kind === 'delete' ? [anyKeyOf(keys, operation)] : []));
    const { responses } = await channel.txn({ compare: [], success: ranges, failure: [] });
    for (const { response } of responses) {
      const key = response?.$case === 'responseRange' ? response.value.kvs[0]?.key : undefined;
      if (key !== undefined) found.set(branch, key);
    }
  }
  const txn = encodeTxn(keys, request, stamp, (operations, text) =>
    branches.includes(operations)
      ? found.has(operations)
        ? [putOperation(keys.stamp, text, 0)]
        : []
      : stampOperations(keys, operations, text),
  );
  const compare = [...found.values()].map((key) => existing({ key, rangeEnd: noBytes }));
  const response = await channel.txn(fenced(keys, request, { compare, success: [nested(txn)], failure: [] }));
  const guarded = unfenced(request, response);
  return guarded.succeeded ? decodeAnswer(keys, request, insideOf(guarded), response) : undefined;
}

function anyKeyOf(keys: EtcdKeys, deletion: KeyRange): etcdV3.RequestOp {
  const range = keys.range(deletion);
  return { request: { $case: 'requestRange', value: { ...noOptions, ...range, limit: 1, keysOnly: true } } };
}

function encodeTxn(keys: EtcdKeys, request: TxnRequest, stamp: Stamp, stampOf: StampOf): etcdV3.TxnRequest {
  const text = encodeStamp(stamp);
  const branch = (operations: readonly Operation[]): etcdV3.RequestOp[] => [
    ...operations.map((operation) => encodeOperation(keys, operation)),
    ...stampOf(operations, text),
  ];
  return {
    compare: request.compare.map((compare) => encodeCompare(keys, compare)),
    success: branch(request.success),
    failure: branch(request.failure ?? []),
  };
}

/**
 * Nests the transaction in one that checks the fence, so that a failed fence and a failed comparison are
 * distinguishable.
 */
function fenced(keys: EtcdKeys, { fence }: TxnRequest, txn: etcdV3.TxnRequest): etcdV3.TxnRequest {
  if (fence === undefined) return txn;
  return { compare: [fenceCompare(keys, fence.token)], success: [nested(txn)], failure: [] };
}

function unfenced({ fence }: TxnRequest, response: etcdV3.TxnResponse): etcdV3.TxnResponse {
  if (fence === undefined) return response;
  if (!response.succeeded)
    throw new StoreError('fenced', `the write is from leadership term ${fence.token}, which has ended`);
  return insideOf(response);
}

function insideOf({ responses }: etcdV3.TxnResponse): etcdV3.TxnResponse {
  const wrapped = responses[0]?.response;
  if (wrapped?.$case !== 'responseTxn') throw new Error('etcd returned an unexpected response to a nested transaction');
  return wrapped.value;
}

function decodeTxn(keys: EtcdKeys, request: TxnRequest, response: etcdV3.TxnResponse): TxnResponse {
  return decodeAnswer(keys, request, unfenced(request, response), response);
}

function decodeAnswer(
  keys: EtcdKeys,
  request: TxnRequest,
  inner: etcdV3.TxnResponse,
  { header }: etcdV3.TxnResponse,
): TxnResponse {
  const operations = inner.succeeded ? request.success : (request.failure ?? []);
  return {
    succeeded: inner.succeeded,
    revision: headerRevision(header),
    responses: operations.map((_, at) => decodeOperation(keys, inner.responses[at])),
  };
}

export function headerRevision(header: etcdV3.ResponseHeader | undefined): Revision {
  return revision(header?.revision ?? 0);
}

export function compareCreated(etcdKey: string, createRevision: number): etcdV3.Compare {
  return {
    key: asciiBytes(etcdKey),
    rangeEnd: noBytes,
    result: result.EQUAL,
    target: target.CREATE,
    targetUnion: { $case: 'createRevision', value: createRevision },
  };
}

export function putOperation(etcdKey: string, value: Buffer, lease: number): etcdV3.RequestOp {
  return { request: { $case: 'requestPut', value: { key: asciiBytes(etcdKey), value, lease, prevKv: false } } };
}

export function deleteOperation(etcdKey: string): etcdV3.RequestOp {
  const value = { key: asciiBytes(etcdKey), rangeEnd: noBytes, prevKv: false };
  return { request: { $case: 'requestDeleteRange', value } };
}

/** Rejects token 0: that create revision would match when there is no leader. */
function fenceCompare(keys: EtcdKeys, token: string): etcdV3.Compare {
  const term = Number(token);
  if (!Number.isSafeInteger(term) || term < 1)
    throw new StoreError('fenced', `the fencing token "${token}" is not a leadership term of this cluster`);
  return compareCreated(keys.leader, term);
}

function encodeCompare(keys: EtcdKeys, compare: Compare): etcdV3.Compare {
  const place = { key: keys.toEtcd(compare.key), rangeEnd: noBytes, result: comparison[compare.is] };
  switch (compare.target) {
    case 'mod':
      return { ...place, target: target.MOD, targetUnion: { $case: 'modRevision', value: compare.revision } };
    case 'create':
      return { ...place, target: target.CREATE, targetUnion: { $case: 'createRevision', value: compare.revision } };
    case 'version':
      return { ...place, target: target.VERSION, targetUnion: { $case: 'version', value: compare.version } };
    default:
      return unreachable(compare);
  }
}

const comparison: Readonly<Record<Compare['is'], etcdV3.Compare_CompareResult>> = {
  '=': result.EQUAL,
  '!=': result.NOT_EQUAL,
  '<': result.LESS,
  '>': result.GREATER,
};

function encodeOperation(keys: EtcdKeys, operation: Operation): etcdV3.RequestOp {
  switch (operation.kind) {
    case 'put': {
      const value = { key: keys.toEtcd(operation.key), value: Buffer.from(operation.value), lease: 0, prevKv: true };
      return { request: { $case: 'requestPut', value } };
    }
    case 'delete':
      return { request: { $case: 'requestDeleteRange', value: { ...keys.range(operation), prevKv: true } } };
    case 'range':
      return { request: { $case: 'requestRange', value: { ...noOptions, ...keys.range(operation) } } };
    default:
      return unreachable(operation);
  }
}

const noOptions = { limit: 0, revision: 0, serializable: false, keysOnly: false, countOnly: false };

function decodeOperation(keys: EtcdKeys, operation: etcdV3.ResponseOp | undefined): OperationResponse {
  const response = operation?.response;
  switch (response?.$case) {
    case 'responsePut': {
      const { prevKv } = response.value;
      return { kind: 'put', previous: prevKv === undefined ? undefined : keys.keyValue(prevKv) };
    }
    case 'responseDeleteRange':
      return { kind: 'delete', previous: response.value.prevKvs.map((kv) => keys.keyValue(kv)) };
    case 'responseRange':
      return { kind: 'range', kvs: response.value.kvs.map((kv) => keys.keyValue(kv)) };
    default:
      throw new Error('etcd returned no response for an operation');
  }
}

/**
 * Nothing may be written when nothing changes, or the revision would rise. A branch with a put always changes something; one with
 * deletions only if one of their ranges has a key, which etcd is asked to find out itself.
 */
function stampOperations(keys: EtcdKeys, operations: readonly Operation[], stamp: Buffer): etcdV3.RequestOp[] {
  const write = putOperation(keys.stamp, stamp, 0);
  if (operations.some((operation) => operation.kind === 'put')) return [write];
  let chain: etcdV3.RequestOp[] = [];
  for (const operation of operations) {
    if (operation.kind !== 'delete') continue;
    chain = [nested({ compare: [existing(keys.range(operation))], success: [write], failure: chain })];
  }
  return chain;
}

function existing(range: { readonly key: Buffer; readonly rangeEnd: Buffer }): etcdV3.Compare {
  const targetUnion = { $case: 'version', value: 0 } as const;
  return { ...range, result: result.GREATER, target: target.VERSION, targetUnion };
}

function nested(value: etcdV3.TxnRequest): etcdV3.RequestOp {
  return { request: { $case: 'requestTxn', value } };
}
