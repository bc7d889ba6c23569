// The values that the command masks when it quotes a stack's programs. `stack logs`, `exec` and `run` mask nothing.
import { type ConfigMap, noneIfForbidden, resources, type Secret } from '@berth/api';
import { configSecrets, isSecretName, masked, podSecrets, secretContents, secretsOf } from '@berth/api/internal';
import {
  liveServices,
  objectsOf,
  type Project,
  type Stack,
  type StackObject,
  selectorOf,
  templateOf,
} from '@berth/compose';
import { allValues, type StackSettings, settingsValues, storedSettings } from '@berth/compose/internal';
import type { StackContext } from './stack-context.ts';

type Variable = readonly [string, string];

const storedVariables = (settings: StackSettings | undefined): readonly Variable[] =>
  settings === undefined ? [] : allValues(settingsValues(settings)).flatMap((values) => [...values]);

/** A tag, a service's name or a variable of the machine is shown in other places anyway. */
function variableSecrets(
  variables: readonly Variable[],
  services: readonly Pick<Stack['services'][number], 'workload'>[],
) {
  const shown = services.flatMap(({ workload }) => [
    workload.metadata.name ?? '',
    ...(templateOf(workload).spec?.containers ?? []).map(({ image = '' }) => image),
  ]);
  return variables
    .filter(([name, value]) => isSecretName(name) || !shown.some((each) => each.includes(value)))
    .filter(([name]) => !/^(?:COMPOSE_.*|HOME|PWD)$/.test(name))
    .flatMap(([name, value]) => secretsOf(value, { isCredential: isSecretName(name) }));
}

/** The values of the variables that a converted project has used, wherever they were substituted. */
export function projectSecrets({ settings, sources, variables }: Project, { services }: Stack): readonly string[] {
  const used = [...sources.usedVariables].map((name): Variable => [name, variables.get(name) ?? '']);
  return variableSecrets([...used, ...storedVariables(settings)], services);
}

/** Masks what the cluster and the checkout have. Lines are left out if the secrets cannot be read. */
export async function maskedLines(context: StackContext, lines: readonly string[]): Promise<readonly string[]> {
  if (lines.length === 0) return lines;
  try {
    const secrets = [...(await clusterSecrets(context)), ...(context.checkout?.secrets ?? [])];
    return lines.map((line) => masked(line, secrets));
  } catch (error) {
    return [`the output is not shown, because the secrets to mask cannot be read: ${(error as Error).message}`];
  }
}

async function clusterSecrets(given: StackContext): Promise<readonly string[]> {
  const context = { ...given, client: given.client.withRetries(given.world) };
  const selector = selectorOf(context.stack);
  const [live, secrets, configs, stored] = await Promise.all([
    liveServices(context),
    // A user who may not read them can still read the logs.
    objectsOf<StackObject & Secret>(context, resources.secrets, selector).catch(noneIfForbidden),
    objectsOf<StackObject & ConfigMap>(context, resources.configMaps, selector).catch(noneIfForbidden),
    storedSettings(context).catch(() => undefined),
  ]);
  const services = [...live.values()];
  const specs = services.flatMap(({ allPods, workload }) => [
    templateOf(workload).spec,
    ...allPods.map(({ spec }) => spec),
  ]);
  const isLiteral = context.checkout?.isLiteral;
  const isPublic = isLiteral && ((name: string, text: string) => isLiteral({ kind: 'variable', name, text }));
  return [
    ...specs.flatMap((spec) => podSecrets(spec, isPublic)),
    ...secrets.flatMap(secretContents),
    ...configs.flatMap(configSecrets),
    ...variableSecrets(storedVariables(stored?.settings), services),
  ];
}
