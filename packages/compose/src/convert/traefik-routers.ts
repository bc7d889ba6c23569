import { nameSuggestion } from '@berth/api';
import { traefikFlag, usualEntryPoint } from '@berth/api/ingress';
import type { Conversion } from './object-parts.ts';
import { type Backend, backendOf } from './traefik-backends.ts';
import { type Definition, listOption, localName, type TraefikLabels } from './traefik-labels.ts';
import type { StackMiddlewares } from './traefik-middlewares.ts';
import { type Alternative, parseRule } from './traefik-rule.ts';

/** An HTTP router of Traefik's labels. */
export interface Router {
  readonly definition: Definition;
  readonly alternatives: readonly Alternative[];
  readonly entryPoints: readonly string[];
  /** `type` is known only if the stack defines the middleware. */
  readonly middlewares: readonly { readonly reference: string; readonly type: string | undefined }[];
  readonly priority: number;
  /** Undefined if the entry point decides. */
  readonly tls: boolean | undefined;
  readonly backend: Backend | undefined;
  /** It may keep some clients from its backend, by a middleware, an option, an entry point or a condition. */
  readonly restricts: boolean;
  /** Why it cannot be served. Each text here and in `differences` ends in a remedy. */
  readonly refusals: readonly string[];
  readonly differences: readonly string[];
}

const optionNames = [
  'rule',
  'entrypoints',
  'middlewares',
  'service',
  'priority',
  'rulesyntax',
  'tls',
  'tls.certresolver',
  'tls.options',
];

/** These keep no client out. Every other middleware, and one that the stack does not define, may be a protection. */
const openTypes = /^(?:addPrefix|compress|headers|redirect|replacePath|retry|stripPrefix)/;

export function routerOf(
  definition: Definition,
  labels: TraefikLabels,
  middlewares: StackMiddlewares,
  conversion: Conversion,
): Router {
  const { options, owner } = definition;
  const rule = options.get('rule')?.value ?? '';
  const alternatives = rule === '' ? [] : parseRule(rule);
  const { differences, refusals } = optionProblems(definition);
  const hasUnknownOption = refusals.length > 0;
  if (rule === '') refusals.push("it has no rule, and Traefik's default rule is not known; add a rule with Host");
  refusals.push(
    ...[labels.faults.get(owner), ...alternatives.map(({ obstacle }) => obstacle)].flatMap((each) => each ?? []),
  );
  if (/hostregexp/i.test(rule) && alternatives.some(({ host }) => host?.startsWith('*')))
    differences.push('its HostRegexp matches all direct subdomains, and no deeper ones; list other names with Host');
  if (alternatives.some(({ host = '*' }) => host.startsWith('*')))
    differences.push('it does not apply to hosts that other stacks or Ingresses name; add a route for it there');
  const backend = backendOf(definition, labels.definitions, conversion);
  if (typeof backend === 'string') refusals.push(backend);
  else differences.push(...backend.differences);
  const used = listOption(definition, 'middlewares').map((name) => {
    const defined = middlewares.byName.get(localName(name));
    if (typeof defined === 'string') refusals.push(`its middleware ${name} is not converted: ${defined}`);
    return {
      reference: middlewares.reference(name),
      type: typeof defined === 'object' ? Object.keys(defined.middleware.spec)[0] : undefined,
    };
  });
  const written = options.get('priority')?.value || '0';
  const priority = /^-?\d{1,19}$/.test(written) ? Number(written) || rule.length : undefined;
  if (priority === undefined) refusals.push(`its priority is ${JSON.stringify(written)}; use a whole number`);
  const flag = options.get('tls')?.value;
  const hasTlsOption = [...options.keys()].some((key) => key.startsWith('tls.'));
  const entryPoints = listOption(definition, 'entrypoints');
  return {
    definition,
    alternatives,
    entryPoints,
    restricts:
      hasUnknownOption ||
      hasOwnEntryPoint({ entryPoints }) ||
      used.some(({ type = '' }) => !openTypes.test(type)) ||
      alternatives.some(({ headers, obstacle, query }) => (headers ?? obstacle ?? query) !== undefined),
    middlewares: used,
    priority: Math.min(priority ?? Number.MAX_SAFE_INTEGER, Number.MAX_SAFE_INTEGER),
    tls: flag === undefined ? hasTlsOption || undefined : (traefikFlag(flag) ?? true),
    backend: typeof backend === 'string' ? undefined : backend,
    refusals: [...new Set(refusals)],
    differences: [...new Set(differences)],
  };
}

function optionProblems({ options }: Definition): { readonly differences: string[]; readonly refusals: string[] } {
  const [differences, refusals]: [string[], string[]] = [[], []];
  for (const [option, { key, value }] of options) {
    if (option === 'tls.options' && !/^(?:default(?:@\w+)?)?$/.test(value))
      refusals.push(
        `its TLS options ${value} may require client certificates, which the proxy cannot check; remove the label if they do not`,
      );
    else if (option.startsWith('tls.domains')) {
      // Other names make no difference, because each host of the rule gets a certificate.
      if (value.includes('*'))
        differences.push(
          'the wildcard in tls.domains is ignored, and each host gets its own certificate; remove it, or request the wildcard in spec.tls of an Ingress, which needs "berth network dns"',
        );
    } else if (!optionNames.includes(option.replace(/(?<=s)\[\d+\]$/, '')) && !option.startsWith('observability.'))
      (/^tls\.(?!opt)/.test(option) ? differences : refusals).push(
        `its option ${key} is unknown${nameSuggestion(option, optionNames) || '; remove it'}`,
      );
  }
  return { differences, refusals };
}

/** Traefik's static configuration often enables TLS for a whole entry point, which labels do not show. */
export function usesHttps({ entryPoints, tls }: Router): boolean {
  if (entryPoints.length === 0) return tls !== false;
  return tls === true || entryPoints.some((name) => /(?<!in)secure|https|tls|ssl|443/i.test(name));
}

export function hasOwnEntryPoint({ entryPoints }: Pick<Router, 'entryPoints'>): boolean {
  return entryPoints.some((name) => !usualEntryPoint.test(name));
}

/** Its purpose is to send clients to HTTPS. */
export function onlyRedirects({ middlewares, tls }: Router): boolean {
  return tls !== true && middlewares.length > 0 && middlewares.every(({ type }) => type === 'redirectScheme');
}
