import { checkQualifiedName, type ObjectMeta } from '@berth/api';
import { stackLabel } from '@berth/api/stack';
import type { Origin } from '../document/compose-value.ts';
import type { Fields } from '../document/fields.ts';
import type { Problems } from '../document/problems.ts';
import type { Project } from '../project/load-project.ts';
import type { ProjectFiles } from '../project/project-files.ts';
import type { ClusterFacts } from './cluster-facts.ts';

export { stackLabel };

/** The label with the service name, on workloads and their pods. */
export const serviceLabel = 'berth.dev/service';

/** The context that all conversion steps of a project share. */
export interface Conversion {
  /** Name of the stack. */
  readonly stack: string;
  readonly namespace: string;
  readonly project: Project;
  readonly files: ProjectFiles;
  readonly problems: Problems;
  /** The absolute directory that relative paths of the project are resolved against. */
  readonly directory: string;
  /** Whether nodes see the files of this machine, or need copies. */
  readonly hasLocalNodes: boolean;
  /** The cluster keeps the stack's settings, so the stack is deployed from several machines. */
  readonly hasStoredSettings?: boolean;
  /** Converts Traefik's labels even if the stack runs Traefik, to show what would happen without it. */
  readonly replacesTraefik?: boolean;
  /** Warns of the common differences from Compose also for services that are deployed with them. */
  readonly repeatsWarnings?: boolean;
  /** Absent in the dashboard, which therefore refuses the passwords and certificates of hosts. */
  readonly cryptography?: HostCryptography;
  /** Absent when the objects are only printed. */
  readonly cluster?: ClusterFacts;
}

/** What the passwords and certificates of hosts need from the deploying program. */
export interface HostCryptography {
  readonly nowMs: number;
  /** A hash for an htpasswd file. The same arguments give the same hash. */
  hashPassword(password: string, seed: string): string;
  /** A text says why the proxy cannot serve the pair. */
  readKeyPair(chainPem: string, keyPem: string): KeyPairFacts | string;
}

interface KeyPairFacts {
  readonly names: ReadonlySet<string>;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  /** Why some clients may refuse the certificate. */
  readonly defect: string | undefined;
}

/** One service of the project, and its name in the file. */
export interface ComposeService {
  readonly name: string;
  readonly fields: Fields;
}

type Present<T> = { [K in keyof T as undefined extends T[K] ? never : K]: T[K] } & {
  [K in keyof T as undefined extends T[K] ? K : never]?: Exclude<T[K], undefined>;
};

/** Drops undefined fields, which API objects must not have. */
export function present<T extends object>(fields: T): Present<T> {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as Present<T>;
}

const nameMax = 63;

/**
 * Converts a name to a valid object name: `my_App.db` becomes `my-app-db`. The nodes' DNS servers resolve both forms.
 */
export function objectName(name: string): string {
  const plain = name
    .toLowerCase()
    .replaceAll(/[^a-z0-9-]/g, '-')
    .replaceAll(/^-+|-+$/g, '');
  return plain.slice(0, nameMax).replace(/-+$/, '');
}

/** `external: true`, or the older form with a name. */
export function isExternal(member: Fields): boolean {
  return member.find('external')?.kind === 'map' || member.flag('external') === true;
}

/** The name that Docker would know a volume, config or secret by, without the prefix of the project. */
export function givenName(name: string, member: Fields | undefined): string {
  const external = member?.find('external')?.kind === 'map' ? member.fields('external')?.text('name') : undefined;
  return external || member?.text('name') || name;
}

/** Starts with a letter, which 0.2.0 required, so that deployed stacks keep their Services. */
export function serviceObjectName(name: string): string {
  const plain = objectName(name);
  return /^[a-z]/.test(plain) ? plain : objectName(`s-${plain}`);
}

/** The image of a service as the file names it; `STACK-SERVICE` for one that is built without a name. */
export function imageName(service: ComposeService, conversion: Pick<Conversion, 'stack'>): string {
  const name = `${conversion.stack}-${service.name}`.toLowerCase();
  const isValid = /^[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*$/.test(name);
  const isDefault = service.fields.has('build') && service.fields.text('image') === undefined;
  return isDefault && isValid ? name : storedImageName(service, conversion);
}

/** The name of a service's image in the cluster. A default name has the service's object name, as it had in 0.4.0. */
export function storedImageName({ fields, name }: ComposeService, { stack }: Pick<Conversion, 'stack'>): string {
  return fields.text('image') ?? (fields.has('build') ? `${stack}-${objectName(name)}` : '');
}

export function labelsOf({ stack }: Pick<Conversion, 'stack'>, service?: string): Readonly<Record<string, string>> {
  const own = service === undefined ? {} : { [serviceLabel]: objectName(service) };
  return { [stackLabel]: stack, ...own };
}

export function metadataOf(
  conversion: Conversion,
  name: string,
  more: { readonly service?: string; readonly annotations?: Readonly<Record<string, string>> } = {},
): ObjectMeta {
  const { annotations = {}, service } = more;
  return {
    name,
    namespace: conversion.namespace,
    labels: labelsOf(conversion, service),
    ...(Object.keys(annotations).length === 0 ? {} : { annotations }),
  };
}

/**
 * Compose labels may hold any string, so they become annotations. Keys that are invalid for annotations are dropped
 * with a warning.
 */
export function annotationsOf(
  pairs: readonly (readonly [string, string | undefined, Origin])[],
  problems: Problems,
): Readonly<Record<string, string>> {
  const fitting = pairs.filter(([key, , at]) => {
    const fits = checkQualifiedName(key) === undefined;
    // Traefik's labels take effect through other objects, and password hashes belong only in a Secret.
    if (/^traefik\./i.test(key)) return fits && !/auth\.users$/i.test(key);
    if (!fits) problems.warn(at, `ignored: ${JSON.stringify(key)} is not a valid annotation key`);
    return fits;
  });
  return Object.fromEntries(
    fitting.map(([key, value, at]) => [
      key,
      at.written === undefined || key.includes('/') ? (value ?? '') : maskedLabel,
    ]),
  );
}

/** Stands for a label's value that has come from a variable. Only a key with a prefix and a slash has an effect. */
export const maskedLabel = '***';

/** Escapes `$(NAME)` and `$$`, which Kubernetes would otherwise expand. */
export function literalText(text: string): string {
  return text.replaceAll(/\$(?=[$(])/g, () => '$$');
}
