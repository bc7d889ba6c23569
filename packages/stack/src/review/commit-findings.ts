import { releaseCells } from '../records/release-history.ts';
import { commitOf, replacedRelease } from '../records/release-inputs.ts';
import type { Check } from './comparison.ts';
import { finding } from './findings.ts';

/** A shallow clone lacks the deployed commit, so the records of the releases stand in for its history. */
export const commitFindings: Check = ({ releases }, _planned, { checkout }) => {
  const release = replacedRelease(releases);
  const id = commitOf(release);
  if (release === undefined || id === undefined || checkout?.git === undefined) return [];
  const { head, isShallow, relation } = checkout.git;
  const { ancestors = [], branch, isUnpushed, time, tree } = { ...checkout.git.deployed, ...release.git };
  if (relation === 'contained' || head.id === id || head.tree === tree || head.ancestors.includes(id)) return [];
  const hasOtherName = branch !== undefined && head.branch !== undefined && branch !== head.branch;
  const isOtherBranch =
    (checkout.git.deployed !== undefined && !isShallow) ||
    head.ancestors.some((each) => ancestors.includes(each)) ||
    hasOtherName;
  const wasDeployed = releases.some(
    (each) => commitOf(each) === head.id && each.number < (release.rollbackOf ?? release.number),
  );
  const isEarlier = time === undefined || head.time === time ? wasDeployed : head.time < time;
  const deployed = `the commit ${id.slice(0, 8)}, which ${releaseCells(release).user} deployed as release ${release.number}`;
  const own = head.id.slice(0, 8);
  if (relation === 'behind' || ancestors.includes(head.id) || (isEarlier && !isOtherBranch)) {
    const remedy = 'Pull or deploy the latest commit. To return to an earlier release, use `berth stack rollback`';
    return [finding('older-commit', own, `the commit ${own} is older than ${deployed}`, remedy)];
  }
  const message = `your checkout does not contain ${deployed}, so this deploy may undo its changes`;
  // Whoever amends a commit or changes the branch in one checkout knows of the earlier one.
  const isOwn = release.origin?.checkout === checkout.id && release.origin.user === checkout.user;
  const code = isOwn ? 'replaced-commit' : 'missing-commit';
  // All that a shallow clone knows of its past may precede the deployed commit.
  const isKnown = !isShallow || (head.ancestors.length > 0 && head.ancestors.every((each) => ancestors.includes(each)));
  if (isKnown) return [finding(code, id.slice(0, 8), message, 'To keep them, pull or merge that commit first')];
  // A later commit of a branch contains what was pushed to it before.
  if (isOwn || !(isUnpushed || hasOtherName)) return [];
  const doubt = `this shallow clone cannot tell whether it contains ${deployed} ${isUnpushed ? 'before it was pushed' : 'from another branch'}, so this deploy may undo its changes`;
  return [finding(code, id.slice(0, 8), doubt, 'To compare the two, run "git fetch --unshallow" before the deploy')];
};
