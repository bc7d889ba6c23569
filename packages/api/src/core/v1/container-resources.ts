import { required } from '../../schema/field.ts';
import { list, quantityMap, text } from '../../schema/field-builder.ts';
import { notSupported } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { warnOfResources } from './pod-warnings.ts';
import { checkResources } from './resource-validation.ts';

export interface ResourceClaim {
  readonly name: string;
  readonly request?: string;
}

const resourceClaim: Message<ResourceClaim> = message({
  name: 'core.v1.ResourceClaim',
  description: 'A reference to a resource claim of the pod.',
  fields: {
    name: required(text(1, "Name of an entry of the pod's resourceClaims.")),
    request: text(2, 'The request within the claim; empty means all.'),
  },
});

export interface ResourceRequirements {
  readonly limits?: Readonly<Record<string, string>>;
  readonly requests?: Readonly<Record<string, string>>;
  readonly claims?: readonly ResourceClaim[];
}

export const resourceRequirements: Message<ResourceRequirements> = message({
  name: 'core.v1.ResourceRequirements',
  description: 'The resource requests and limits of a container.',
  fields: {
    limits: quantityMap(1, 'The maximum amount of each resource, e.g. cpu: 500m, memory: 256Mi.'),
    requests: quantityMap(2, 'The amount of each resource that is reserved on the node. Defaults to the limit.'),
    claims: list(3, 'The resource claims that the container uses.', resourceClaim, {
      listType: 'map',
      mapKeys: ['name'],
      unsupported: notSupported('resource claims'),
    }),
  },

  check: checkResources,
  warn: warnOfResources,
});

export interface ContainerResizePolicy {
  readonly resourceName: string;
  readonly restartPolicy: string;
}

export const containerResizePolicy: Message<ContainerResizePolicy> = message({
  name: 'core.v1.ContainerResizePolicy',
  description: 'How an in-place resize of a resource affects the container.',
  fields: {
    resourceName: required(text(1, 'The name of the resource.', { values: ['cpu', 'memory'] })),
    restartPolicy: required(
      text(2, 'Whether a resize restarts the container.', { values: ['NotRequired', 'RestartContainer'] }),
    ),
  },
});
