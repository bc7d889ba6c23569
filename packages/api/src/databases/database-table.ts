import { imageBaseName } from '../core/v1/image-reference.ts';
import type { DatabaseKind, DataStore } from './database-kind.ts';
import { mongodb } from './mongodb.ts';
import { mysql } from './mysql.ts';
import { otherStores } from './other-stores.ts';
import { postgresql } from './postgresql.ts';
import { redis } from './redis.ts';

/** The first match counts, and Percona has images of both MongoDB and MySQL. */
export const databaseKinds: readonly DatabaseKind[] = [postgresql, mongodb, mysql, redis];

/** The kind that an image's name suggests. Where a pod runs, `runningDatabases` says what is true. */
export function databaseKindOfImage(image: string): DatabaseKind | undefined {
  const name = imageBaseName(image);
  return databaseKinds.find(({ images }) => images.test(name));
}

/** `environment` has the `NAME=VALUE` entries of an image. */
export function declaredDataDirectory(environment: readonly string[]): { readonly dataDirectory?: string } {
  const names = databaseKinds.flatMap(({ directoryVariable }) => directoryVariable?.name ?? []);
  const entry = environment.find((each) => names.some((name) => each.startsWith(`${name}=/`)));
  return entry === undefined ? {} : { dataDirectory: entry.slice(entry.indexOf('=') + 1) };
}

/** The store that a connection to this port of a host outside the cluster probably reaches. */
export function storeAtHostPort(port: number): DataStore | undefined {
  return dataStores().find(({ hostedPorts = [], ports }) => ports.includes(port) || hostedPorts.includes(port));
}

/** Whether the port of a container is that of a store other than a queue. */
export function isDatabasePort(port: number): boolean {
  return dataStores().some(({ ports, role }) => role !== 'queue' && ports.includes(port));
}

/** Whether the name is that of a store other than a queue. */
export function isDatabaseImage(image: string): boolean {
  const name = imageBaseName(image);
  return dataStores().some(({ images, role }) => role !== 'queue' && images?.test(name));
}

function dataStores(): readonly DataStore[] {
  return [...databaseKinds, ...otherStores];
}

/** `name` is the file name of an executable. Nix renames a program to `.NAME-wrapped` when it adds a wrapper. */
export function databaseKindOfProgram(name: string): DatabaseKind | undefined {
  const program = /^\.(.+)-wrapped$/.exec(name)?.[1] ?? name;
  return databaseKinds.find(({ programs }) => programs.includes(program));
}
