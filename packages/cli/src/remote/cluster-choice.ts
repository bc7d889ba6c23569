import { existsSync, globSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { certificatesIn } from '@berth/world';
import {
  contextNames,
  currentContextName,
  homeKubeconfig,
  type KubeconfigContext,
  kubeconfigContext,
  listedKubeconfigs,
  serverKubeconfig,
} from '../client/kubeconfig.ts';
import { sharesAuthority } from './machine-addition.ts';

export interface ChoiceFlags {
  readonly kubeconfig?: string;
  readonly context?: string;
  readonly newCluster?: boolean;
}

/** Where the kubeconfigs of the local cluster and of forks are. */
export interface LocalClusters {
  readonly devKubeconfig: string;
  readonly forksDirectory: string;
}

export interface ClusterChoice {
  /** The kubeconfig that has the context, or gets it. */
  readonly path: string;
  /** Its contexts of Berth clusters, other than the local one and forks. */
  readonly known: readonly KubeconfigContext[];
  /** The cluster to join. */
  readonly context?: KubeconfigContext;
}

/** Decides from files alone which cluster a server joins, so that an outage never leads to a second cluster. */
export function chooseCluster(flags: ChoiceFlags, local: LocalClusters): ClusterChoice {
  const path = kubeconfigToWrite(flags, local);
  const localCa = [local.devKubeconfig, ...globSync(join(local.forksDirectory, '*/kubeconfig'))]
    .flatMap((file) => readable(() => kubeconfigContext(file).access.ca ?? ''))
    .join('\n');
  const isReal = ({ access: { ca = '' } }: KubeconfigContext): boolean =>
    certificatesIn(ca).some(({ subject }) => /^CN=berth-ca/m.test(subject)) && !sharesAuthority(ca, localCa);
  const names = statSync(path, { throwIfNoEntry: false })?.size ? contextNames(path) : [];
  const known = names.flatMap((name) => readable(() => kubeconfigContext(path, name))).filter(isReal);
  if (flags.newCluster === true) {
    if (flags.context !== undefined) throw new Error('--context and --new-cluster exclude each other');
    return { path, known };
  }
  const wanted = flags.context ?? names.find((name) => name === currentContextName(path));
  const context = wanted === undefined ? undefined : kubeconfigContext(path, wanted);
  if (context !== undefined && isReal(context) && (flags.context !== undefined || !mayBeLocal(context)))
    return { path, known, context };
  if (flags.context !== undefined)
    throw new Error(
      `the context ${flags.context} is a local cluster, a fork or no Berth cluster, so no server can join it`,
    );
  if (known.length === 0) return { path, known };
  throw new Error(
    `the current context of ${path} is not known to be a Berth cluster on other machines. To join one, run "berth --context NAME server add" with ${known.map(({ name }) => name).join(' or ')}. To create one, pass --new-cluster`,
  );
}

/** A loopback address can be a tunnel to real servers, or the local cluster of another checkout. */
function mayBeLocal({ access }: KubeconfigContext): boolean {
  return access.servers === undefined && /^https:\/\/(?:localhost\b|127\.|\[::1\])/.test(access.server);
}

function readable<T>(read: () => T): readonly T[] {
  try {
    return [read()];
  } catch {
    return [];
  }
}

/** The files of the local cluster and of forks are deleted with them. */
function kubeconfigToWrite({ context, kubeconfig, newCluster }: ChoiceFlags, local: LocalClusters): string {
  const lasts = (path: string): boolean =>
    resolve(path) !== local.devKubeconfig && resolve(path, '../..') !== local.forksDirectory;
  if (kubeconfig !== undefined) {
    if (lasts(kubeconfig)) return kubeconfig;
    throw new Error(`--kubeconfig: ${kubeconfig} belongs to the local cluster or a fork, which no server can join`);
  }
  const listed = listedKubeconfigs().filter(lasts);
  const candidates = listed.length > 0 ? listed : [homeKubeconfig(), ...(newCluster ? [] : [serverKubeconfig])];
  const fits = (path: string): boolean =>
    existsSync(path) && (context === undefined || contextNames(path).includes(context));
  return candidates.find(fits) ?? listed[0] ?? homeKubeconfig();
}
