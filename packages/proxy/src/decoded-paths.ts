import { refusal } from './bounded-expression.ts';
import { word } from './config-text.ts';
import { isSet, setOrRefuse } from './filter-context.ts';

/** A longer path that must be decoded gets 414. */
const decodedBytesMax = 8192;
/** A path that still has escapes after this many rounds gets 400 on a host with protected routes. */
const decodingsMax = 3;

/** One round. `url_dec` fails at an invalid escape, and stops or fails at NUL, so those stay as they are. */
const decode = "regsub('%(?=00|(?![0-9A-Fa-f]{2}))','%25',g),url_dec";
const decodeFully = `${Array(decodingsMax).fill(decode).join(',')},regsub('[\\x01-\\x1f]+','',g)`;
const dropParameters = "regsub(';[^/]*','',g)";
const mergeSlashes = "regsub('/(?:\\.?/|\\.$)++','/',g)";
const normalize = `regsub('\\\\+','/',g),${dropParameters},${mergeSlashes}`;
const parentSegment = '[/\\\\]\\.\\.([/\\\\;]|$)';

/**
 * The fully decoded and normalized path, and the stages on the way at which servers stop. A stage can match a rule that
 * the end does not: `/a%252Fb` has one segment after one round, and two after the next.
 */
const forms: Readonly<Record<string, string>> = {
  full: `var(txn.decoded),${normalize}`,
  parameters_first: `path,${dropParameters},${decodeFully},${normalize}`,
  once: `path,url_dec,${mergeSlashes}`,
  segments: `path,${dropParameters},regsub('%2F','%252F',g),url_dec,${mergeSlashes}`,
};

/** The samples on which protection is judged. They are absent if the path has nothing to decode. */
export const decodedPaths: readonly string[] = Object.keys(forms).map((name) => `var(txn.${name})`);

/** The criterion that decoding reveals the segment `..`, which servers resolve in different ways. */
export const hidesParentSegment: string = `path,url_dec -m reg '${parentSegment}'`;

/** The condition that `url_dec` may give no value for a parameter, which a match would take for a difference. */
export const hasInvalidQuery = "{ query -m reg '%(00|(?![0-9A-Fa-f]{2}))' }";

function lengthRule(condition: string): string {
  return `http-request return status 414 if { path -m len gt ${decodedBytesMax} } ${condition}`;
}

/** The condition that the `decodedPaths` may differ. Otherwise only the first one is set. */
export const hasStages: string = isSet('decoded');

/** Sets the `decodedPaths`, and refuses a path that has no single decoded form. */
export function decodingRules(condition: string): string[] {
  const isUnfinished = `{ var(txn.full) -m reg '[%;\\\\\\x00-\\x1f]' } || ${isSet('full')} { path -m sub %2F }`;
  return [
    ...setOrRefuse('full', 'path,url_dec', condition),
    lengthRule(isSet('full')),
    `http-request set-var(txn.unfinished) bool(1) if ${isUnfinished}`,
    ...setOrRefuse('decoded', word(`path,${decodeFully}`), isSet('unfinished')),
    `${refusal} if { var(txn.decoded) -m reg '%[0-9A-Fa-f]{2}|${parentSegment}' }`,
    `http-request unset-var(txn.full) if ${hasStages}`,
    ...Object.entries(forms).flatMap(([name, form]) => setOrRefuse(name, word(form), hasStages)),
  ];
}

/** A rewrite can begin in the middle of a segment, and so make a dot segment that the request did not have. */
export const rewrittenPathRules: readonly string[] = [
  lengthRule('{ path -m sub % }'),
  ...setOrRefuse('rewritten', word(`path,${decodeFully}`), '{ path -m sub % .. }'),
  `${refusal} if { var(txn.rewritten) -m reg '${parentSegment}' }`,
];
