import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { type DeleteOptions, deleteOptionsMessage } from '../../meta/v1/delete-options.ts';
import { nested } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';

export interface Eviction extends ApiObject {
  readonly deleteOptions?: DeleteOptions;
}

export const evictionMessage: Message<Eviction> = message({
  name: 'policy.v1.Eviction',
  description:
    "Deletes a pod unless that would violate a PodDisruptionBudget. Posted to the pod's eviction subresource.",
  fields: {
    ...apiObjectFields,
    deleteOptions: nested(2, 'Options for deleting the pod.', deleteOptionsMessage),
  },
});
