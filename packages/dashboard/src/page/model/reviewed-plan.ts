import { asApplied, type CheckedPlan, contentKey, isVersion, type StackReview } from '@berth/stack';

/** `checked` is absent for a stack whose namespace does not exist yet. */
export type ShownPlan = StackReview & { readonly checked?: CheckedPlan | undefined };

/**
 * Whether a plan does what a review of the same file has shown: it begins with the same deployed objects, changes the same
 * ones, and has the same summary. The plans themselves can differ, because a review pulls no image.
 */
export function isReviewedPlan(shown: ShownPlan, planned: ShownPlan): boolean {
  return essenceOf(shown) === essenceOf(planned);
}

function essenceOf({ changes, checked }: ShownPlan): string {
  const members = (checked?.plan.members ?? []).filter((each) => !isVersion(each));
  const results = [...(checked?.results ?? [])];
  return JSON.stringify([
    members.map(contentKey).toSorted(),
    asApplied(members)
      .map((each) => JSON.stringify(each))
      .toSorted(),
    results.flatMap(([key, { outcome }]) => (outcome === 'configured' ? key : [])).toSorted(),
    changes.map(({ action, subject }) => `${action} ${subject}`).toSorted(),
  ]);
}
