import {
  conflict,
  isFinalPhase,
  isolationPolicyName,
  isRestoredDirectory,
  isSealed,
  notFound,
  type Pod,
  resources,
  sealAnnotation,
  sealObstacle,
  sealPath,
  unauthorized,
} from '@berth/api';
import type { ObjectCache } from '@berth/registry';
import type { FastifyInstance } from 'fastify';
import { stateOf } from '../http/request-state.ts';
import type { HandlerDependencies } from '../rest/handler-dependencies.ts';
import { userCause } from '../rest/objects/write-context.ts';

const { namespaces, networkPolicies, pods } = resources;
const subject = { group: '', resource: 'namespaces' };
/** They cannot be deleted, and only a deletion ends a seal. */
const permanentNamespace = /^(?:default|kube-node-lease|kube-public|kube-system)$/;

/** Seals a namespace for `berth backup restore --into`. `requestTarget` says who may call it. */
export function sealRoute(app: FastifyInstance, { cache, registry, store }: HandlerDependencies): void {
  app.post<{ Params: { namespace: string } }>(`${sealPath}/:namespace`, async (request, reply) => {
    const { requester } = stateOf(request);
    if (requester === undefined) throw unauthorized();
    const { namespace: name } = request.params;
    await cache.waitFor((await store.range({ from: '/', consistency: { kind: 'linearizable' } })).revision);
    const checked = cache.of(namespaces).get(name);
    if (checked === undefined) throw notFound(subject, name);
    if (!isSealed(checked)) {
      const obstacle = sealingObstacle(cache, name);
      if (obstacle !== undefined) throw conflict(subject, name, obstacle);
      const { uid } = checked.metadata;
      await registry.modify(
        namespaces,
        { name },
        'object',
        (now) => {
          const annotations = { ...now.metadata.annotations, [sealAnnotation]: 'true' };
          return { ...now, metadata: { ...now.metadata, uid, annotations } };
        },
        { requester: { user: 'system:controller:seal', groups: ['system:servers'] }, cause: userCause(requester) },
      );
    }
    return await reply.code(204).send();
  });
}

/** Why a user cannot have this namespace sealed. Of those with pods, only an isolated copy of 0.5.0 can be. */
export function sealingObstacle(cache: Pick<ObjectCache, 'of'>, namespace: string): string | undefined {
  if (permanentNamespace.test(namespace)) return 'a system namespace cannot be sealed';
  const own = cache.of(pods).list(namespace);
  const isIsolated = cache.of(networkPolicies).get(`${namespace}/${isolationPolicyName}`) !== undefined;
  if (own.length > 0 && !isIsolated) return 'it has pods, which would lose their network';
  const obstacleOf = ({ metadata, spec }: Pod): string | undefined => {
    const paths = (spec.volumes ?? []).flatMap(({ hostPath }) => hostPath?.path ?? []);
    const directories = paths.filter((path) => isRestoredDirectory(path, namespace));
    const obstacle = sealObstacle(spec, directories, metadata);
    return obstacle && `a seal cannot confine the ${obstacle} of the pod ${metadata.name}`;
  };
  return own
    .filter(({ status }) => !isFinalPhase(status?.phase))
    .map(obstacleOf)
    .find(Boolean);
}
