import { onDemand } from '@berth/world';
import type { EtcdStoreOptions, openEtcdStore as open } from './etcd-store.ts';

const backend = onDemand<{ openEtcdStore: typeof open }>(import.meta.url, './etcd-store.ts');

/** Opens a store on etcd. Most servers use the embedded store, so the code for etcd is loaded only here. */
export function openEtcdStore(options: EtcdStoreOptions): ReturnType<typeof open> {
  return backend().openEtcdStore(options);
}
