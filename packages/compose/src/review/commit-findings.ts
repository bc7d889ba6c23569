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
  const { ancestors = [], branch, time, tree } = { ...checkout.git.deployed, ...release.git };
  if (relation === 'contained' || head.id === id || head.tree === tree || head.ancestors.includes(id)) return [];
  const isOtherBranch =
    (checkout.git.deployed !== undefined && !isShallow) ||
    head.ancestors.some((each) => ancestors.includes(each)) ||
    (branch !== undefined && head.branch !== undefined && branch !== head.branch);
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
  return isShallow
    ? []
    : [finding('missing-commit', id.slice(0, 8), message, 'To keep them, pull or merge that commit first')];
};
