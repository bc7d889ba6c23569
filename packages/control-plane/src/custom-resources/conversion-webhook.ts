import { type ApiObject, type CustomResourceDefinition, internalError, type WebhookConverter } from '@berth/api';
import { callWebhook, type WebhookDependencies } from '../webhooks/webhook-client.ts';

/** Kubernetes' limit. */
const timeoutMs = 30_000;
/** Versions of ConversionReview that are sent, the preferred one first. */
const reviewVersions: readonly string[] = ['v1', 'v1beta1'];

interface ConversionResponse {
  readonly uid?: string;
  readonly convertedObjects?: readonly ApiObject[];
  readonly result?: { readonly status?: string; readonly message?: string };
}

/** Returns a function that calls the CRD's conversion webhook, or undefined if the CRD has none. */
export function conversionWebhook(
  dependencies: WebhookDependencies,
  { metadata, spec }: CustomResourceDefinition,
): WebhookConverter | undefined {
  const { strategy, webhook } = spec.conversion ?? { strategy: 'None' };
  const { clientConfig, conversionReviewVersions = [] } = webhook ?? {};
  const version = reviewVersions.find((known) => conversionReviewVersions.includes(known));
  if (strategy !== 'Webhook' || clientConfig === undefined || version === undefined) return undefined;
  return async (objects, apiVersion) => {
    const fail = (why: string, cause?: unknown): Error =>
      internalError(`conversion webhook for ${metadata.name} failed: ${why}`, cause);
    const uid = dependencies.world.random.uuid();
    const review = {
      kind: 'ConversionReview',
      apiVersion: `apiextensions.k8s.io/${version}`,
      request: { uid, desiredAPIVersion: apiVersion, objects },
    };
    const response = await callWebhook(dependencies, clientConfig, review, { timeoutMs, query: 'timeout=30s' }).catch(
      (error: unknown) => {
        throw fail(error instanceof Error ? error.message : String(error), error);
      },
    );
    const {
      convertedObjects = [],
      result,
      uid: answered,
    } = (response as { readonly response?: ConversionResponse } | null)?.response ?? {};
    if (answered !== uid) throw fail('the response uid does not match the request');
    if (result?.status !== 'Success') throw fail(result?.message ?? 'the response gives no reason');
    if (convertedObjects.length !== objects.length)
      throw fail(`expected ${objects.length} converted objects, got ${convertedObjects.length}`);
    return convertedObjects.map((converted, index) => sameObject(converted, objects[index], apiVersion, fail));
  };
}

/** A conversion webhook may change labels and annotations, but no other metadata. */
function sameObject(
  converted: ApiObject,
  sent: ApiObject | undefined,
  apiVersion: string,
  fail: (why: string) => Error,
): ApiObject {
  if (sent === undefined || converted.apiVersion !== apiVersion || converted.kind !== sent.kind)
    throw fail(`expected an object of ${apiVersion}, got ${converted.apiVersion} ${converted.kind}`);
  const { annotations, labels } = converted.metadata ?? {};
  const { annotations: _annotations, labels: _labels, ...metadata } = sent.metadata;
  return {
    ...converted,
    metadata: {
      ...metadata,
      ...(labels === undefined ? {} : { labels }),
      ...(annotations === undefined ? {} : { annotations }),
    },
  };
}
