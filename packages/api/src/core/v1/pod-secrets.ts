// The values of a stack's pod that are masked wherever Berth quotes its programs.
import { base64Decode } from '../../schema/base64.ts';
import { credentialsIn, isSecretName, secretsOf } from '../../text/secret-masking.ts';
import type { ConfigMap } from './config-map.ts';
import type { Container } from './container.ts';
import type { PodSpec } from './pod-spec.ts';
import { isVariablesSecret, withParts } from './private-values.ts';
import type { Secret } from './secret.ts';

/** `text` is the value as the pod's spec has it. */
type IsPublic = (name: string, text: string) => boolean;

const publicName =
  /(?:^|_)(?:HOST|HOSTNAME|DOMAIN|USER|USERNAME|NAME|DB|DATABASE|DIR|PATH|HOME|FILE|ENV|TZ|LANG|VERSION)$/;

/** A pod does not say which values are written in the Compose file, so only names and addresses are taken for such. */
const seemsPublic: IsPublic = (name, text) =>
  /^[a-z]+:\/\/[\w.-]+(?::\d+)?\/?$/.test(text) ||
  (/^(?:[a-z\d-]+\.)+[a-z]{2,24}$/.test(text) && !isSecretName(name)) ||
  (publicName.test(name) && /^[\w./:-]*$/.test(text) && (!isSecretName(name) || text.startsWith('/')));

/** The values of the variables, and the credentials that have been substituted into commands. */
export function podSecrets(spec: PodSpec | undefined, isPublic: IsPublic = seemsPublic): readonly string[] {
  const plain = (text: string): string => text.replaceAll('$$', '$');
  return [...(spec?.initContainers ?? []), ...(spec?.containers ?? [])].flatMap((container) => [
    ...(container.env ?? []).flatMap(({ name, value = '' }) =>
      isPublic(name, value) ? [] : secretsOf(plain(value), { isCredential: isSecretName(name) }),
    ),
    ...commandsOf(container)
      .map((each) => plain(withParts(each, () => '')))
      .flatMap(commandSecrets),
  ]);
}

function commandsOf(container: Container): readonly string[] {
  const { args = [], command = [], lifecycle, livenessProbe, readinessProbe, startupProbe } = container;
  const handlers = [startupProbe, readinessProbe, livenessProbe, lifecycle?.postStart, lifecycle?.preStop];
  return [[...command, ...args], ...handlers.map((each) => each?.exec?.command ?? [])].map((words) => words.join(' '));
}

/** Clients also take a password without a name, so a long word of letters and digits counts too. */
function commandSecrets(command: string): readonly string[] {
  const words = (command.match(/[\w+-]{10,}/g) ?? []).filter((word) => /\d/.test(word) && /^[^-].*[a-z]/i.test(word));
  const options = Array.from(command.matchAll(/ -(?:p|a )["']?(?!\$)([^\s"';]{6,})/g), ([, value = '']) => value);
  return [...credentialsIn(command), ...words, ...options];
}

/** The variables of a container are not all credentials, unlike the secrets of a Compose file. */
export function secretContents({ data = {}, metadata }: Secret): readonly string[] {
  if (isVariablesSecret(metadata.name))
    return Object.entries(data).flatMap(([name, each]) =>
      seemsPublic(name, textOf(each)) ? [] : secretsOf(textOf(each), { isCredential: isSecretName(name) }),
    );
  return Object.values(data).flatMap((each) => secretsOf(textOf(each), { isCredential: true }));
}

/** A config is public, except for the credentials of a mounted environment file or a substituted variable. */
export function configSecrets({ binaryData = {}, data = {} }: ConfigMap): readonly string[] {
  return [...Object.values(data), ...Object.values(binaryData).map(textOf)].flatMap(credentialsIn);
}

const textOf = (data: string): string => new TextDecoder().decode(base64Decode(data));
