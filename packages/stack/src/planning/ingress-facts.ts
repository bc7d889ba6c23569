import { type ApiObject, type Ingress, type IngressClass, resources } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import type { HttpsOffer } from '@berth/api/ingress';
import { found } from '@berth/client';
import { pathOf } from '@berth/client/basics';
import { type ClusterFacts, passwordHosts, type Stack } from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { httpsOfHost } from '../cluster/site-urls.ts';
import { isRouting, mayCreate } from '../cluster/stack-kinds.ts';
import { objectsOf, resourceOf, type StackObject } from '../cluster/stack-objects.ts';

const { ingressClasses, ingresses } = resources;

/** Finds out who will serve the routers, because another controller would ignore the annotations that restrict them. */
export async function ingressFacts(
  context: DeployContext,
  stack: Stack,
): Promise<Pick<ClusterFacts, 'ingressClass' | 'middlewareObstacle'>> {
  if (!stack.shared.some(isRouting)) return {};
  const names = new Set<string | undefined>(stack.routers.flatMap((router) => router.ingresses));
  const first = stack.shared.find(({ kind, metadata }) => kind === ingresses.kind && names.has(metadata.name));
  const ingressClass = first && (await classOf(context, first, names));
  const known = ingressClass === undefined ? {} : { ingressClass };
  if (!(await mayCreate(context, resources.routeMiddlewares)))
    return {
      ...known,
      middlewareObstacle: 'you cannot create RouteMiddlewares; ask an administrator for that permission',
    };
  if (first === undefined || (ingressClass !== undefined && (await belongsToBerth(context, ingressClass))))
    return known;
  const problem =
    ingressClass === undefined
      ? 'there is no default IngressClass'
      : `the IngressClass ${ingressClass} is not known to belong to Berth`;
  return {
    ...known,
    middlewareObstacle: `${problem}; make the class berth the default, delete the stack's Ingresses, and deploy again`,
  };
}

/** Deployed routers keep their class. A dry run shows the default class also to a user who may not read classes. */
async function classOf(
  context: DeployContext,
  example: ApiObject,
  names: ReadonlySet<string | undefined>,
): Promise<string | undefined> {
  if (!(await mayCreate(context, ingresses))) return undefined;
  const live = await objectsOf<StackObject & Ingress>(context, ingresses);
  const kept = live.find(({ metadata }) => names.has(metadata.name))?.spec?.ingressClassName;
  if (kept !== undefined) return kept;
  const body = { ...example, metadata: { ...example.metadata, name: undefined, generateName: 'trial-' } };
  const path = pathOf(resourceOf(ingresses), context.namespace);
  const { spec } = await context.client.json<Ingress>({
    method: 'POST',
    path,
    query: { dryRun: 'All' },
    body,
    ignoresWarnings: true,
  });
  return spec?.ingressClassName;
}

async function belongsToBerth({ client }: DeployContext, name: string): Promise<boolean> {
  try {
    const object = await found<IngressClass>(client, pathOf(resourceOf(ingressClasses), undefined, name));
    return object?.spec?.controller === 'berth.dev/ingress';
  } catch (error) {
    if (error instanceof ApiFailure && error.code === 403) return name === 'berth';
    throw error;
  }
}

/** A server of an earlier release gives no answer, and still asks for passwords without TLS. */
export async function httpsFacts(context: DeployContext, stack: Stack): Promise<Pick<ClusterFacts, 'httpsOffers'>> {
  const httpsOffers = new Map<string, HttpsOffer>();
  const entries = stack.shared.flatMap((each) => (each.kind === ingresses.kind && (each as Ingress).spec?.tls) || []);
  for (const host of passwordHosts(stack.shared).keys()) {
    const offer = await httpsOfHost(context, host, entries);
    if (offer !== undefined) httpsOffers.set(host, offer);
  }
  return { httpsOffers };
}
