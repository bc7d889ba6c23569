import { rm, statfs, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { realWorld } from '@berth/world';
import {
  type EmbeddedStore,
  type EmbeddedStoreOptions,
  openEmbeddedStore,
  prefixRange,
  StoreError,
} from '../../src/index.ts';

/** A test's request to a member that runs in its own process. */
export type MemberRequest =
  | { readonly kind: 'put'; readonly key: string; readonly value: string }
  /** Returns the key's value and mod revision, and the store's revision. */
  | { readonly kind: 'read'; readonly key: string }
  | { readonly kind: 'delete'; readonly key: string }
  | { readonly kind: 'list'; readonly prefix: string }
  | { readonly kind: 'add'; readonly member: Parameters<EmbeddedStore['members']['add']>[0] }
  /** Writes a file that leaves only this many bytes free on its disk; undefined removes the file. */
  | { readonly kind: 'fill'; readonly file: string; readonly leftBytes: number | undefined }
  | { readonly kind: 'leads' }
  | { readonly kind: 'voters' }
  /** Returns the term in which it is the leader; undefined if it is not. */
  | { readonly kind: 'term' }
  /** Returns how often it has transferred leadership because of lag. */
  | { readonly kind: 'lag-abdications' };

export interface ReadAnswer {
  readonly revision: number;
  readonly value: string | undefined;
  readonly modRevision: number;
}

export type MemberAnswer =
  | { readonly kind: 'done'; readonly value: unknown }
  | { readonly kind: 'failed'; readonly code: string; readonly message: string };

// The entry point of `MemberProcess`: a store that is controlled over IPC and can be killed at any moment.
if (process.argv[2] === 'serve' && process.send !== undefined) await serve(JSON.parse(process.argv[3] ?? ''));

async function serve(options: Omit<EmbeddedStoreOptions, 'world'>): Promise<void> {
  const store = await openEmbeddedStore({ ...options, world: realWorld });
  process.on('message', async ({ id, request }: { id: number; request: MemberRequest }) => {
    process.send?.({ id, answer: await answer(store, request) });
  });
  process.on('disconnect', () => process.exit(0));
  process.send?.({ id: 0, answer: { kind: 'done', value: store.storage } });
}

async function answer(store: EmbeddedStore, request: MemberRequest): Promise<MemberAnswer> {
  try {
    return { kind: 'done', value: await execute(store, request) };
  } catch (error) {
    const { message } = error as Error;
    return { kind: 'failed', code: error instanceof StoreError ? error.code : 'error', message };
  }
}

async function execute(store: EmbeddedStore, request: MemberRequest): Promise<unknown> {
  switch (request.kind) {
    case 'put': {
      const put = { kind: 'put', key: request.key, value: Buffer.from(request.value) } as const;
      return (await store.txn({ compare: [], success: [put] })).revision;
    }
    case 'delete':
      return (await store.txn({ compare: [], success: [{ kind: 'delete', from: request.key }], isDeletion: true }))
        .revision;
    case 'read': {
      const { revision, kvs } = await store.range({ from: request.key, consistency: { kind: 'linearizable' } });
      const [kv] = kvs;
      const value = kv === undefined ? undefined : Buffer.from(kv.value).toString();
      return { revision, value, modRevision: kv?.modRevision ?? 0 } satisfies ReadAnswer;
    }
    case 'list': {
      const range = { ...prefixRange(request.prefix), consistency: { kind: 'linearizable' } as const };
      return (await store.range(range)).kvs.map((kv) => [kv.key, Buffer.from(kv.value).toString(), kv.version]);
    }
    case 'add':
      return await store.members.add(request.member);
    case 'fill':
      return await fill(request.file, request.leftBytes);
    case 'leads':
      return store.status().leadership.kind;
    case 'term': {
      // Not from the metrics, which are up to a second old.
      const { leadership } = store.status();
      return leadership.kind === 'leader' ? Number(leadership.fence.token) : undefined;
    }
    case 'lag-abdications':
      return store.metrics().core?.lagAbdications;
    case 'voters':
      return store.status().members.filter(({ role }) => role === 'voter').length;
  }
}

async function fill(file: string, leftBytes: number | undefined): Promise<void> {
  await rm(file, { force: true });
  if (leftBytes === undefined) return;
  const { bavail, bsize } = await statfs(dirname(file));
  await writeFile(file, Buffer.alloc(Math.max(0, bavail * bsize - leftBytes)));
}
