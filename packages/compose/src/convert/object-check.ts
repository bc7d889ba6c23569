// The server's validation, applied before anything is sent, so that its errors can name a line of the file.
import {
  ApiError,
  type ApiObject,
  annotationChanges,
  annotationsBytesMax,
  annotationsFit,
  applyObjectDefaults,
  checkAnnotationValues,
  decodeObject,
  deepEqual,
  dependenciesError,
  FieldErrorList,
  fieldErrorText,
  kindOfObject,
  type ObjectMeta,
  prepareForCreate,
  validateCreate,
  withLastApplied,
} from '@berth/api';
import type { Origin } from '../document/compose-value.ts';
import { type ComposeService, type Conversion, givenName, objectName, serviceLabel } from './object-parts.ts';
import { templateOf } from './workload-template.ts';
import type { Workload } from './workloads.ts';

/** One transaction of the store binds a pod and its claims. Claims that are bound already take half as much of it. */
const claimsMax = 50;

/** The errors that the API would return for an object. */
export function objectErrors(object: ApiObject): readonly string[] {
  const kind = kindOfObject(object.apiVersion, object.kind);
  if (kind === undefined) return [`unknown kind ${object.kind}`];
  try {
    const { object: decoded, problems } = decodeObject(kind, structuredClone(object));
    applyObjectDefaults(kind, decoded);
    prepareForCreate(kind, decoded);
    const errors = [...problems, ...validateCreate(kind, decoded).map(fieldErrorText)];
    return errors.length > 0 ? errors : annotationErrors(object.kind, object.metadata);
  } catch (error) {
    if (error instanceof ApiError) return [error.message];
    throw error;
  }
}

/** Admission checks the values of annotations. */
function annotationErrors(kind: string, { annotations }: ObjectMeta): readonly string[] {
  const errors = new FieldErrorList();
  checkAnnotationValues(annotationChanges(kind, annotations), 'metadata', errors);
  return errors.errors.map(fieldErrorText);
}

/** The server accepts some templates from which it creates no pod. */
function podErrors(workload: Workload): readonly string[] {
  const { metadata, spec } = templateOf(workload);
  const { name = '', namespace = '' } = workload.metadata;
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { ...metadata, name, namespace }, spec };
  const dependencies = dependenciesError(metadata?.annotations?.['berth.dev/depends-on'] ?? '');
  return [...objectErrors(pod), ...(dependencies === undefined ? [] : [`dependencies: ${dependencies}`])];
}

/** A deploy copies each object into one of its annotations, except ConfigMaps and Secrets. */
function sizeErrors(object: ApiObject): readonly string[] {
  if (object.kind === 'ConfigMap' || object.kind === 'Secret') return [];
  if (annotationsFit(withLastApplied(object, undefined).metadata.annotations ?? {})) return [];
  const limit = `its settings exceed the limit of ${annotationsBytesMax / 1024} KiB`;
  return [`${limit}; move large values into \`configs\` or \`secrets\`, or list fewer ports`];
}

/** Reports what the server would reject, each at the part of the file that has caused it. */
export function checkObjects(
  conversion: Conversion,
  services: readonly ComposeService[],
  shared: readonly ApiObject[],
  workloads: readonly Workload[],
): void {
  const seen = new Map<string, ApiObject>();
  const check = (object: ApiObject, further: () => readonly string[] = () => []): void => {
    const title = `${object.kind} ${object.metadata.name}`;
    let errors = deepEqual(seen.get(title) ?? object, object)
      ? objectErrors(object)
      : ['two parts of the file need this name; rename one of them'];
    seen.set(title, object);
    if (errors.length === 0) errors = [...further(), ...sizeErrors(object)];
    for (const error of errors)
      conversion.problems.error(originOf(object, error, services, conversion), `${title}: ${error}`);
  };
  for (const object of shared) check(object);
  for (const workload of workloads) {
    check(workload, () => podErrors(workload));
    const { length } = templateOf(workload).spec?.volumes?.filter((each) => each.persistentVolumeClaim) ?? [];
    if (length > claimsMax)
      conversion.problems.warn(
        originOf(workload, 'volumeMounts', services, conversion),
        `the service has ${length} volumes, and may never get a node with more than ${claimsMax}; mount subpaths of fewer volumes`,
      );
  }
}

/** The keys of a service that give a field its value. */
const keysOfField: Readonly<Record<string, readonly string[]>> = {
  args: ['command'],
  command: ['entrypoint', 'command'],
  dependencies: ['depends_on'],
  env: ['environment', 'env_file'],
  hostAliases: ['extra_hosts'],
  image: ['image'],
  nameservers: ['dns'],
  ports: ['ports', 'expose'],
  projected: ['secrets'],
  runAsGroup: ['user'],
  runAsUser: ['user'],
  searches: ['dns_search'],
  supplementalGroups: ['group_add'],
  sysctls: ['sysctls'],
  volumeMounts: ['volumes'],
};

const sectionOfKind: Readonly<Record<string, string>> = {
  ConfigMap: 'configs',
  PersistentVolumeClaim: 'volumes',
  Secret: 'secrets',
};

function originOf(
  object: ApiObject,
  error: string,
  services: readonly ComposeService[],
  { project }: Conversion,
): Origin {
  const { labels, name } = object.metadata;
  const members = project.top.fields(sectionOfKind[object.kind] ?? '');
  const member = members?.names.find((key) => objectName(givenName(key, members.fields(key))) === name);
  if (members !== undefined && member !== undefined) return members.at(member);
  // The key of an annotation is no field.
  const [path = ''] = error.split(/: |annotations\[/, 1);
  const position = /containers\[(\d+)\]/.exec(path)?.[1];
  const container = position && templateOf(object as Workload).spec?.containers[Number(position)]?.name;
  const [own] = [container, name, labels?.[serviceLabel]].flatMap(
    (wanted) => services.find((each) => objectName(each.name) === wanted) ?? [],
  );
  if (own === undefined) return project.top.value.at;
  const keys = path.split(/\W+/).flatMap((field) => (Object.hasOwn(keysOfField, field) && keysOfField[field]) || []);
  const key = keys.find((each) => own.fields.has(each));
  return key === undefined ? own.fields.value.at : own.fields.at(key);
}
