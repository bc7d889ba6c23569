import {
  boolType,
  type CelType,
  dynType,
  listType,
  mapType,
  type ObjectType,
  stringType,
} from '../cel/check/cel-type.ts';
import type { Declarations } from '../cel/check/expression-check.ts';
import { compileExpression, type Program } from '../cel/expression-program.ts';
import { fn, text } from '../cel/functions/declaration.ts';
import { functionTable, standardFunctions } from '../cel/functions/function-table.ts';
import { authorizerFunctions, authorizerType, resourceCheckType } from './authorizer.ts';

function objectType(name: string, fields: Readonly<Record<string, CelType>>): ObjectType {
  return { kind: 'object', name: `kubernetes.${name}`, fields: new Map(Object.entries(fields)) };
}

const texts = mapType(stringType, stringType);
const groupVersionKind = objectType('GroupVersionKind', { group: stringType, version: stringType, kind: stringType });
const groupVersionResource = objectType('GroupVersionResource', {
  group: stringType,
  version: stringType,
  resource: stringType,
});

const requestType = objectType('AdmissionRequest', {
  kind: groupVersionKind,
  resource: groupVersionResource,
  subResource: stringType,
  requestKind: groupVersionKind,
  requestResource: groupVersionResource,
  requestSubResource: stringType,
  name: stringType,
  namespace: stringType,
  operation: stringType,
  userInfo: objectType('UserInfo', {
    username: stringType,
    uid: stringType,
    groups: listType(stringType),
    extra: mapType(stringType, listType(stringType)),
  }),
  dryRun: boolType,
  options: dynType,
});

const namespaceType = objectType('Namespace', {
  metadata: objectType('NamespaceMetadata', {
    name: stringType,
    generateName: stringType,
    namespace: stringType,
    labels: texts,
    annotations: texts,
    UID: stringType,
    creationTimestamp: dynType,
    deletionGracePeriodSeconds: dynType,
    deletionTimestamp: dynType,
    generation: dynType,
    resourceVersion: stringType,
    finalizers: listType(stringType),
  }),
  spec: objectType('NamespaceSpec', { finalizers: listType(stringType) }),
  status: objectType('NamespaceStatus', { phase: stringType }),
});

/** The CEL variables available to the match conditions of webhooks. */
export const conditionVariables: Readonly<Record<string, CelType>> = {
  object: dynType,
  oldObject: dynType,
  request: requestType,
  authorizer: authorizerType,
  'authorizer.requestResource': resourceCheckType,
};

/** The CEL variables available to policies, besides `params` and `variables`. */
export const policyVariables: Readonly<Record<string, CelType>> = {
  ...conditionVariables,
  namespaceObject: namespaceType,
};

/** Escapes slashes and tildes in a key for use in a JSON patch path. */
const escapeKey = fn('jsonpatch.escapeKey', [text], stringType, (key) =>
  key.replaceAll('~', '~0').replaceAll('/', '~1'),
);
const functions = functionTable(standardFunctions, authorizerFunctions, [escapeKey]);

/** Compiles a CEL expression for admission. Throws an `ExpressionError`. */
export function compileAdmissionExpression(
  expression: string,
  variables: Readonly<Record<string, CelType>>,
  declarations: Pick<Declarations, 'objects'> = {},
): Program {
  return compileExpression(expression, variables, { functions, ...declarations });
}
