export const traefikAnnotationPrefix = 'traefik.ingress.kubernetes.io/';

/** On an Ingress: why its router could not be converted. Its paths respond with 503. */
export const refusedRouterAnnotation = 'berth.dev/refused-router';

/**
 * A middleware that does nothing. Traefik and earlier versions of Berth refuse an Ingress that names it, so they cannot
 * serve it without the restrictions in annotations that they would ignore.
 */
export const emptyMiddleware = 'noop@berth';

/** Reads the spellings that Go accepts. */
export function traefikFlag(text: string): boolean | undefined {
  if (/^(?:1|t|true)$/i.test(text)) return true;
  return /^(?:0|f|false)$/i.test(text) ? false : undefined;
}

/** The name of the RouteMiddleware for `NAME` or `NAME@PROVIDER`. Labels and files may define the same name. */
export function middlewareObjectName(reference: string): string {
  const [name = '', provider = ''] = reference.toLowerCase().split('@');
  const plain = name.replaceAll(/[^a-z0-9.-]/g, '-');
  return ['docker', 'swarm'].includes(provider) ? `${plain}.docker` : plain;
}

/** The common names of the public ports. The group matches those of HTTPS. */
export const usualEntryPoint: RegExp = /^(?:web|http|(web-?secure|https))$/i;
