import { isPinnedImage, isSameImage } from '@berth/api';
import type { ComposeValue, Origin } from '../document/compose-value.ts';
import type { Fields } from '../document/fields.ts';
import { originText } from '../document/problems.ts';
import { hostPath, resolvePath } from '../syntax/file-path.ts';
import { extraHosts } from './names.ts';
import { type ComposeService, type Conversion, imageName, storedImageName } from './object-parts.ts';

/** An image that a deploy can build. */
export interface BuildPlan {
  /** The name in the Compose file, or `STACK-SERVICE`. */
  readonly image: string;
  /** The name from which its name on the nodes is derived, if that is not `image`. */
  readonly storedAs?: string;
  /** Present if the file names the image: its `pull_policy`, which decides whether an existing image is used. */
  readonly policy?: 'unset' | 'build' | PullPolicy;
  /** No service that the deploy starts needs it, so its failure does not stop the deploy. */
  readonly isOptional?: boolean;
  /** `compose.yaml:12:5: services.web.build` */
  readonly origin: string;
  /** The options of `docker build`. */
  readonly args: readonly string[];
  /** The content of `dockerfile_inline`, passed on standard input. */
  readonly dockerfile: string | undefined;
  readonly context: string;
  /** Variables that `docker build` reads build secrets from; they may come from an env file. */
  readonly environment: Readonly<Record<string, string>>;
}

/** When a deploy has a node pull an image. */
export type PullPolicy = 'always' | 'missing' | 'never';

/** The periodic policies ask the registry at every deploy. */
export function pullOf(fields: Fields): PullPolicy {
  const policy = fields.text('pull_policy') ?? '';
  if (/^(?:always|refresh|daily|weekly|every_(?:\d+[wdhms])+)$/.test(policy)) return 'always';
  return policy === 'never' ? 'never' : 'missing';
}

/** Whether a name in the file means the image of this build. */
export function isBuildOf({ image, storedAs = image }: BuildPlan, name: string): boolean {
  return isSameImage(image, name) || storedAs === name;
}

/** The builds of the services, each after those that it names with `service:NAME` in `additional_contexts`. */
export function buildPlans(services: readonly ComposeService[], conversion: Conversion): readonly BuildPlan[] {
  const plans = new Map<string, BuildPlan | undefined>();
  const visit = (service: ComposeService, chain: readonly string[]): void => {
    if (plans.has(service.name)) return;
    for (const [, context = '', at] of service.fields.fields('build')?.pairs('additional_contexts') ?? []) {
      const base = contextService(context, conversion);
      if (base !== undefined && !chain.includes(base.name)) visit(base, [...chain, base.name]);
      else if (context.startsWith('service:')) {
        const why = base === undefined ? 'is not a service in the file' : 'creates a dependency cycle';
        conversion.problems.error(at, `${context} ${why}`);
      }
    }
    plans.set(service.name, buildPlan(service, conversion));
  };
  for (const service of services) visit(service, [service.name]);
  return [...plans.values()].filter((plan) => plan !== undefined);
}

function contextService(context: string, { project }: Conversion): ComposeService | undefined {
  const name = /^service:(.+)$/.exec(context)?.[1] ?? '';
  const fields = project.services.get(name) ?? project.inactive.get(name);
  return fields === undefined ? undefined : { name, fields };
}

function buildPlan(service: ComposeService, conversion: Conversion): BuildPlan | undefined {
  const build = service.fields.fields('build');
  if (build === undefined) return undefined;
  const image = imageName(service, conversion);
  if (isPinnedImage(image)) {
    service.fields.warn('build', 'ignored: `image` has a digest, which no build can have; remove the digest to build');
    return undefined;
  }
  const context = contextPath(build.at('context'), build.text('context') ?? '.', conversion);
  const inline = build.text('dockerfile_inline');
  const dockerfile = build.text('dockerfile');
  // In a remote context, `docker build` looks for the file itself.
  const named = dockerfile === undefined || isRemoteContext(context) ? dockerfile : resolvePath(context, dockerfile);
  const file = inline === undefined ? named : '-';
  const environment: Record<string, string> = {};
  const args = [
    ...option('file', file),
    ...option('tag', image),
    ...build.texts('tags').flatMap(({ text }) => option('tag', text)),
    ...option('target', build.text('target')),
    ...option('network', build.text('network')),
    ...option('shm-size', build.text('shm_size')),
    ...option('provenance', build.text('provenance')),
    ...option('sbom', build.text('sbom')),
    ...pairs('build-arg', build, 'args', conversion),
    ...pairs('label', build, 'labels', conversion),
    ...build
      .pairs('additional_contexts')
      .flatMap(([name, path = '', at]) => option('build-context', `${name}=${contextPath(at, path, conversion)}`)),
    ...extraHosts(build).flatMap(({ address, host }) => option('add-host', `${host}:${address}`)),
    ...build
      .pairs('ssh')
      .flatMap(([name, path, at]) =>
        option('ssh', path ? `${name}=${hostPath(at, path, conversion.project.variables)}` : name),
      ),
    ...repeated('cache-from', build, 'cache_from'),
    ...repeated('cache-to', build, 'cache_to'),
    ...repeated('allow', build, 'entitlements'),
    ...platform(build, service.fields),
    ...ulimits(build),
    ...build.items('secrets').flatMap((secret) => option('secret', secretOf(secret, environment, conversion))),
    ...(build.flag('no_cache') === true ? ['--no-cache'] : []),
    ...(build.flag('pull') === true ? ['--pull'] : []),
  ];
  const storedAs = storedImageName(service, conversion);
  return {
    image,
    ...(storedAs !== image && { storedAs }),
    ...(service.fields.text('image') !== undefined && { policy: policyOf(service.fields) }),
    origin: originText(service.fields.at('build')),
    args,
    dockerfile: inline,
    context,
    environment,
  };
}

function policyOf(fields: Fields): NonNullable<BuildPlan['policy']> {
  const written = fields.text('pull_policy') ?? '';
  if (written === '') return 'unset';
  return written === 'build' ? 'build' : pullOf(fields);
}

function option(name: string, value: string | undefined): readonly string[] {
  return value === undefined || value === '' ? [] : [`--${name}=${value}`];
}

function repeated(name: string, build: Fields, key: string): readonly string[] {
  return build.texts(key).flatMap(({ text }) => option(name, text));
}

/** A name without a value takes its value from the project's variables. */
function pairs(name: string, build: Fields, key: string, { project }: Conversion): readonly string[] {
  return build.pairs(key).flatMap(([variable, written]) => {
    const value = written ?? project.variables.get(variable);
    return value === undefined ? [] : [`--${name}=${variable}=${value}`];
  });
}

function platform(build: Fields, service: Fields): readonly string[] {
  const [first, another] = build.texts('platforms');
  if (another !== undefined) build.error('platforms', 'not supported: multiple platforms; specify one');
  return option('platform', service.text('platform') ?? first?.text);
}

function ulimits(build: Fields): readonly string[] {
  const limits = build.fields('ulimits');
  return (limits?.names ?? []).flatMap((name) => {
    const value: ComposeValue | undefined = limits?.find(name);
    if (value?.kind !== 'map') return option('ulimit', `${name}=${limits?.text(name)}`);
    const both = limits?.fields(name);
    return option('ulimit', `${name}=${both?.text('soft')}:${both?.text('hard')}`);
  });
}

/** Adds the variable of the secret, if it has one, to `environment`. */
function secretOf(secret: Fields, environment: Record<string, string>, { project }: Conversion): string | undefined {
  const source = secret.text('source') ?? '';
  const known = project.top.fields('secrets')?.fields(source);
  const file = known?.text('file');
  const variable = known?.text('environment');
  const id = `id=${secret.text('target') ?? source}`;
  if (known !== undefined && file !== undefined)
    return `${id},src=${hostPath(known.at('file'), file, project.variables)}`;
  if (variable === undefined)
    return secret.error('source', `secrets.${source} is not defined with a file or an environment variable`);
  const value = project.variables.get(variable);
  if (value === undefined) return known?.error('environment', `the variable ${variable} is not set`);
  // Under its own name, a variable such as HTTPS_PROXY or DOCKER_HOST would also configure the builder.
  const passed = `BUILD_SECRET_${variable}`;
  environment[passed] = value;
  return `${id},env=${passed}`;
}

/** A URL, a Git address, or a name such as `docker-image://alpine`. */
export function isRemoteContext(context: string): boolean {
  return /^[a-z0-9+.-]+:|^git@|^github\.com\//i.test(context);
}

function contextPath(at: Origin, context: string, conversion: Conversion): string {
  const base = contextService(context, conversion);
  if (base !== undefined) return `docker-image://${imageName(base, conversion)}`;
  return isRemoteContext(context) ? context : hostPath(at, context, conversion.project.variables);
}
