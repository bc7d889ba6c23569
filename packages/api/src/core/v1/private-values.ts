// How the pod of a stack refers to the values that are not written in its Compose file. They are in one Secret for each
// container, which the container imports with `envFrom`.
import type { Container } from './container.ts';

const variablesSuffix = '.variables';
const partPrefix = 'BERTH_VALUE_';
const partReference = /\$\((BERTH_VALUE_\w+)\)/g;

/** No name from a Compose file has a dot. */
export const variablesSecretName = (container: string): string => container + variablesSuffix;

/** The name of the Secret that takes the place of a ConfigMap with private files. */
export const privateFilesName = (configMap: string): string => `${configMap}.private`;

/** Also true for its immutable versions. */
export function isVariablesSecret(name = ''): boolean {
  return /\.variables(?:-\w+)?$/.test(name);
}

/** The variable that carries a part of a command. `variable` is where that part came from. */
export const partName = (number: number, variable: string): string =>
  `${partPrefix}${number}${variable && `_${variable}`}`;

export const isPartName = (name: string): boolean => name.startsWith(partPrefix);

/** The text with the parts that it refers to as `$(NAME)`. Unlike in Kubernetes' expansion, `$$` stays. */
export function withParts(text: string, partOf: (name: string) => string | undefined): string {
  return text.replaceAll(partReference, (whole, name: string) => partOf(name) ?? whole);
}

export const hasParts = (text: string): boolean => text.search(partReference) >= 0;

type Words = readonly string[];

/** Where a container has commands. Kubernetes expands variables only in `entry`. */
export type CommandPlace = 'entry' | 'check' | 'postStart' | 'preStop';

/** The container with other words in each of its commands. */
export function withCommands<T extends Container>(
  container: T,
  change: (words: Words, place: CommandPlace) => Words,
): T {
  const { args, command, lifecycle, livenessProbe, readinessProbe, startupProbe } = container;
  const handlers = (given: Record<string, Container['livenessProbe']>, place?: CommandPlace) =>
    Object.fromEntries(
      Object.entries(given).flatMap(([key, handler]) => {
        const words = handler?.exec?.command;
        return words ? [[key, { ...handler, exec: { command: change(words, place ?? (key as CommandPlace)) } }]] : [];
      }),
    );
  const { postStart, preStop } = lifecycle ?? {};
  return {
    ...container,
    ...(command && { command: change(command, 'entry') }),
    ...(args && { args: change(args, 'entry') }),
    ...handlers({ startupProbe, readinessProbe, livenessProbe }, 'check'),
    ...(lifecycle && { lifecycle: { ...lifecycle, ...handlers({ postStart, preStop }) } }),
  };
}
