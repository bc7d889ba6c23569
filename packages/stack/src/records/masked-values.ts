// The values that the command and the dashboard mask when they quote a stack's programs.
import {
  type ConfigMap,
  configSecrets,
  type Ingress,
  isSecretName,
  podSecrets,
  resources,
  type Secret,
  secretContents,
  secretsOf,
} from '@berth/api';
import { noneIfForbidden } from '@berth/api/basics';
import { allValues, type Project, type Stack, type StackSettings, settingsValues, templateOf } from '@berth/compose';
import { objectsOf, type StackObject } from '../cluster/stack-objects.ts';
import { selectorOf } from '../cluster/stack-scope.ts';
import { liveServices } from '../cluster/stack-view.ts';
import type { StackAccess } from './release-records.ts';
import { storedSettings } from './settings-record.ts';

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
export function projectSecrets(
  { settings, sources, variables }: Project,
  { services, shared }: Stack,
): readonly string[] {
  const used = [...sources.usedVariables].map((name): Variable => [name, variables.get(name) ?? '']);
  const ingresses = shared.filter((each): each is Ingress => each.kind === 'Ingress');
  return withoutHosts(variableSecrets([...used, ...storedVariables(settings)], services), ingresses);
}

/** A site's host name is public, and so are its labels, its parent domains and its URL without a path. */
function withoutHosts(secrets: readonly string[], ingresses: readonly Ingress[]): readonly string[] {
  const hosts = ingresses.flatMap(({ spec }) => spec?.rules ?? []).map(({ host = '' }) => `.${host}.`);
  return secrets.filter((secret) => {
    const url = URL.parse(secret);
    const name = url?.href === `${url?.origin}/` ? url.hostname : secret.toLowerCase();
    return !hosts.some((host) => host.includes(`.${name.replace(/^\./, '')}.`));
  });
}

/** The secrets of a stack that the user may read. `isPublic` exempts a variable that the Compose file spells out. */
export async function clusterSecrets(
  context: StackAccess,
  isPublic?: (name: string, text: string) => boolean,
): Promise<readonly string[]> {
  const selector = selectorOf(context.stack);
  const [live, secrets, configs, ingresses, stored] = await Promise.all([
    liveServices(context),
    // A user who may not read them can still read the logs.
    objectsOf<StackObject & Secret>(context, resources.secrets, selector).catch(noneIfForbidden),
    objectsOf<StackObject & ConfigMap>(context, resources.configMaps, selector).catch(noneIfForbidden),
    objectsOf<StackObject & Ingress>(context, resources.ingresses, selector).catch(noneIfForbidden),
    storedSettings(context).catch(() => undefined),
  ]);
  const services = [...live.values()];
  const specs = services.flatMap(({ allPods, workload }) => [
    templateOf(workload).spec,
    ...allPods.map(({ spec }) => spec),
  ]);
  const all = [
    ...specs.flatMap((spec) => podSecrets(spec, isPublic)),
    ...secrets.flatMap(secretContents),
    ...configs.flatMap(configSecrets),
    ...variableSecrets(storedVariables(stored?.settings), services),
  ];
  return withoutHosts(all, ingresses);
}
