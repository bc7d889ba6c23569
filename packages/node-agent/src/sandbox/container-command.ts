import { isAbsolute, join } from 'node:path';
import type { ContainerSpec } from '../engine/container-spec.ts';
import type { ImageRecord } from '../engine/engine.ts';

/** The engine's default PATH, used if neither the pod nor the image sets one. */
const searchPathDefault = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** What the engine would run. A launcher that replaces the entry point runs this in the end. */
export interface ContainerCommand {
  readonly name: string;
  readonly arguments: readonly string[];
  /** The paths at which to look for the program, in order. */
  readonly candidates: readonly string[];
}

/** Undefined if there is no command; the engine reports that error. `searchPath` is the PATH that the pod sets. */
export function containerCommand(
  spec: Pick<ContainerSpec, 'entrypoint' | 'arguments'>,
  searchPath: string | undefined,
  image: ImageRecord | undefined,
): ContainerCommand | undefined {
  const entrypoint = spec.entrypoint ?? image?.entrypoint ?? [];
  // Docker reads `[""]` as no entry point.
  const isReset = entrypoint.length === 1 && entrypoint[0] === '';
  const [name, ...rest] = [...(isReset ? [] : entrypoint), ...(spec.arguments ?? image?.arguments ?? [])];
  if (name === undefined) return undefined;
  if (name.includes('/')) return { name, arguments: rest, candidates: [name] };
  const directories = (searchPath ?? variableOf(image?.environment, 'PATH') ?? searchPathDefault).split(':');
  // runc does not run a program that it finds through a relative entry of PATH.
  return { name, arguments: rest, candidates: directories.filter(isAbsolute).map((each) => join(each, name)) };
}

/** Looks a variable up in a list of `NAME=value`. */
export function variableOf(environment: readonly string[] | undefined, name: string): string | undefined {
  return environment?.findLast((text) => text.startsWith(`${name}=`))?.slice(name.length + 1);
}
