import {
  ApiError,
  applyJsonPatch,
  applyMergePatch,
  applyStrategicMergePatch,
  badRequest,
  type Message,
  PatchError,
  type PatchErrorKind,
} from '@berth/api';
import type { ObjectPatch } from '../contract/registry.ts';

/** Returns the patched document without modifying the original. */
export function applyPatch(message: Message<object>, { type, value }: ObjectPatch, document: object): unknown {
  try {
    switch (type) {
      case 'json':
        return applyJsonPatch(document, value);
      case 'merge':
        return applyMergePatch(document, value);
      case 'strategic': {
        const fields = document as Readonly<Record<string, unknown>>;
        // Kubernetes ignores the type that such a patch names: Ansible sends a Deployment to its scale.
        return {
          ...applyStrategicMergePatch(message, fields, value),
          kind: fields['kind'],
          apiVersion: fields['apiVersion'],
        };
      }
      default:
        return type satisfies never;
    }
  } catch (error) {
    if (error instanceof PatchError) throw patchErrors[error.kind](error);
    throw error;
  }
}

const patchErrors: Readonly<Record<PatchErrorKind, (error: PatchError) => ApiError>> = {
  malformed: ({ message }) => badRequest(`error decoding patch: ${message}`),
  inapplicable: ({ message }) => new ApiError('Invalid', `the patch cannot be applied to the object: ${message}`),
  'too-large': ({ message }) => new ApiError('RequestEntityTooLarge', message),
};
