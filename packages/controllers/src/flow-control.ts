import {
  autoupdateSpecAnnotation,
  defaultFlowSchemas,
  defaultPriorityLevels,
  type FlowSchema,
  formatTime,
  hasDefaultSpec,
  isMandatoryFlowObject,
  type PriorityLevelConfiguration,
  resources,
  type Stored,
} from '@berth/api';
import { withCondition } from './conditions.ts';
import type { AnyObject, Controller, Plan, Write } from './controller.ts';
import { isDeleting } from './ownership.ts';
import { statusWrites } from './status-write.ts';

const { flowSchemas, priorityLevelConfigurations } = resources;
type FlowObject = FlowSchema | PriorityLevelConfiguration;

const defaults: Readonly<Record<string, readonly FlowObject[]>> = {
  [priorityLevelConfigurations.resource]: defaultPriorityLevels,
  [flowSchemas.resource]: defaultFlowSchemas,
};

/** Creates the default flow schemas and priority levels, and restores the spec of those that no administrator has taken over. */
export const defaultFlowsController: Controller = {
  name: 'default-flows',
  watches: Object.keys(defaults).map((resource) => ({ resource, keys: () => [resource] })),
  initialKeys: Object.keys(defaults),
  reconcile(view, resource): Plan {
    const writes = (defaults[resource] ?? []).flatMap((wanted): readonly Write[] => {
      const found = view.of(resource).get(wanted.metadata.name ?? '');
      if (found === undefined) return [{ kind: 'create', resource, object: wanted }];
      const object = { ...found, spec: wanted.spec };
      return isOwnedByCluster(found) && !hasDefaultSpec(found, wanted) ? [{ kind: 'update', resource, object }] : [];
    });
    return { writes };
  },
};

/** An object without the annotation was made by an administrator. */
function isOwnedByCluster(object: AnyObject): boolean {
  const { annotations, name } = object.metadata;
  return !isDeleting(object) && (isMandatoryFlowObject(name) || annotations?.[autoupdateSpecAnnotation] === 'true');
}

/** Reports in the condition `Dangling` whether the priority level of a flow schema is missing. Such a schema matches no request. */
export const flowSchemaStatusController: Controller = {
  name: 'flow-schema-status',
  watches: [
    { resource: flowSchemas.resource, keys: ({ metadata }) => [metadata.name] },
    {
      resource: priorityLevelConfigurations.resource,
      keys: (level, view) =>
        view
          .of(flowSchemas)
          .list()
          .flatMap((schema) => (levelNameOf(schema) === level.metadata.name ? [schema.metadata.name] : [])),
    },
  ],
  reconcile(view, key, now): Plan {
    const schema = view.of(flowSchemas).get(key);
    if (schema === undefined) return { writes: [] };
    const name = levelNameOf(schema);
    const isFound = view.of(priorityLevelConfigurations).get(name) !== undefined;
    const dangling = {
      type: 'Dangling',
      status: isFound ? 'False' : 'True',
      lastTransitionTime: formatTime(now.wallMs),
      reason: isFound ? 'Found' : 'NotFound',
      message: `The PriorityLevelConfiguration ${JSON.stringify(name)} ${isFound ? 'exists' : 'does not exist'}`,
    };
    const present = schema.status?.conditions as readonly (typeof dangling)[] | undefined;
    return { writes: statusWrites(flowSchemas, schema, { conditions: withCondition(present, dangling) }) };
  },
};

function levelNameOf({ spec }: Stored<FlowSchema>): string {
  return spec?.priorityLevelConfiguration.name ?? '';
}
