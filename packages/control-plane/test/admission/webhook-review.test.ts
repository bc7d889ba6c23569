import { expect, test } from 'vitest';
import { denial, parseWebhookResponse } from '../../src/admission/webhook-review.ts';

const apiVersion = 'admission.k8s.io/v1';
const review = (response: object) => ({ apiVersion, kind: 'AdmissionReview', response: { uid: 'u', ...response } });

test.each([
  [undefined, 400],
  [200, 400],
  [399, 400],
  [403, 403],
  [599, 599],
  [600, 400],
])('a denial with the code %s reaches the client as a failure: %i', (code, wanted) => {
  const answer = parseWebhookResponse(review({ allowed: false, status: { code } }), apiVersion, 'u');
  expect(denial('guard', answer).code).toBe(wanted);
});

test.each([
  [{ message: 'too large', reason: 'Forbidden' }, ': too large'],
  [{ reason: 'too large' }, ': too large'],
  [{}, ' without explanation'],
])('a denial with %j gives the best available reason', (status, why) => {
  const answer = parseWebhookResponse(review({ allowed: false, status }), apiVersion, 'u');
  expect(denial('guard', answer).message).toBe(`admission webhook "guard" denied the request${why}`);
});

test.each<[object, string]>([
  [{ ...review({ allowed: true }), kind: 'Status' }, 'expected webhook response'],
  [{ ...review({ allowed: true }), apiVersion: 'admission.k8s.io/v1beta1' }, 'expected webhook response'],
  [{ ...review({}), response: null }, 'response was absent'],
  [review({ allowed: true, uid: 'other' }), 'expected response.uid'],
  [review({ allowed: 'false' }), 'must be true or false'],
  [review({ allowed: true, patch: btoa('[]') }), 'must be JSONPatch'],
])('%j is not a valid response', (answer, why) => {
  expect(() => parseWebhookResponse(answer, apiVersion, 'u')).toThrow(why);
});
