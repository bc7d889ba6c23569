import { type CustomResourceDefinition, forbidden, isTerminating, resources } from '@berth/api';
import { gatewayDefinitions } from '@berth/api/ingress';
import { snapshotDefinitions } from '@berth/api/volume-copy';
import { decodeStored } from '../contract/stored-object.ts';
import { storageKey } from '../stored/resource-key.ts';
import type { AdmissionStep } from './admission-step.ts';

const builtIn = [...gatewayDefinitions, ...snapshotDefinitions];

/**
 * Prevents new custom resources while their CustomResourceDefinition is being deleted. The transaction is conditional
 * on the definition being unchanged.
 */
export const customResourceLifecycle: AdmissionStep = {
  name: 'custom-resource-lifecycle',
  appliesTo: ({ isCustom }, operation) => isCustom === true && operation === 'create',
  async permit({ kind, name: { name }, additionalOps }) {
    const key = storageKey(resources.customResourceDefinitions, { name: kind.resource });
    const kv = await additionalOps.reader.get(key);
    // The kinds of Gateway API and of snapshots are also served without a stored definition.
    if (kv === undefined && builtIn.some(({ metadata }) => metadata.name === kind.resource)) return;
    const definition = kv === undefined ? undefined : decodeStored<CustomResourceDefinition>(kv);
    if (kv === undefined || definition === undefined || isTerminating(definition.status))
      throw forbidden(
        { group: kind.group, resource: kind.plural },
        name,
        `create not allowed while custom resource definition is terminating`,
      );
    additionalOps.addCondition({ key, target: 'mod', is: '=', revision: kv.modRevision });
  },
};
