import { conflict, type Deployment, type Pod, resources, type Stored } from '@berth/api';
import { controllerOf, replacedPod, replicaSetOf } from '@berth/controllers';
import type { AdmissionStep, ObjectCache } from '@berth/registry';
import { holdsClaims } from './claim-holder.ts';

type Cache = Pick<ObjectCache, 'of'>;

const { deployments, pods } = resources;

/**
 * Keeps a pod with lasting data off a node while the pod that it replaces may still run there. Access modes do not
 * separate two pods on one node, and two databases destroy their common directory. The scheduler repeats the binding.
 */
export function predecessorAdmission(cache: Cache): AdmissionStep {
  return {
    name: 'predecessors',
    appliesTo: ({ resource }, operation) => resource === pods.resource && operation === 'bind',
    skipsAdmit: (draft) => !hasLastingData(draft as typeof draft & Pod),
    async admit(draft) {
      const pod = draft as typeof draft & Stored<Pod>;
      const other = predecessorOf(pod, cache);
      if (other === undefined) return;
      const why = `its predecessor ${other.metadata.name} may still use the same data on node ${pod.spec.nodeName}`;
      throw conflict({ group: '', resource: 'pods/binding' }, pod.metadata.name, why);
    },
  };
}

function hasLastingData({ spec }: Pod): boolean {
  return spec.volumes?.some(({ hostPath, persistentVolumeClaim }) => hostPath ?? persistentVolumeClaim) === true;
}

/** The original of a replacement, or an outgoing pod of a Deployment that has the strategy `Recreate`. */
function predecessorOf(pod: Stored<Pod>, cache: Cache): Stored<Pod> | undefined {
  const [original, deployment] = [replacedPod(pod), deploymentOf(pod, cache)];
  const recreates = deployment?.spec.strategy?.type === 'Recreate';
  if (original === undefined && !recreates) return undefined;
  const isOutgoing = (other: Stored<Pod>): boolean =>
    deploymentOf(other, cache)?.metadata.uid === deployment?.metadata.uid &&
    (other.metadata.deletionTimestamp !== undefined || controllerOf(other)?.uid !== controllerOf(pod)?.uid);
  return cache
    .of(pods)
    .by('node', pod.spec.nodeName ?? '')
    .filter((other) => other.metadata.namespace === pod.metadata.namespace && holdsClaims(other))
    .find((other) => other.metadata.name === original || (recreates && isOutgoing(other)));
}

function deploymentOf(pod: Stored<Pod>, cache: Cache): Stored<Deployment> | undefined {
  const { namespace } = pod.metadata;
  const set = replicaSetOf(pod, cache);
  const owner = set && controllerOf(set);
  return owner?.kind === 'Deployment' ? cache.of(deployments).get(`${namespace}/${owner.name}`) : undefined;
}
