import { type ESTree, parseSync } from 'rolldown/utils';

type Node = ESTree.Node;

export interface Mutant {
  /** The file and a number. */
  readonly id: string;
  readonly line: number;
  /** `DECLARATION: CODE -> REPLACEMENT`, which is unique in the file and stays when other lines change. */
  readonly name: string;
}

/** Names of functions, methods, variables and properties. */
export interface Selection {
  readonly only?: readonly string[];
  readonly except?: readonly string[];
}

export interface Instrumented {
  /** Contains all mutants, as calls of the global `mutantSwitch`. */
  readonly code: string;
  readonly mutants: readonly Mutant[];
}

const boundaries: Readonly<Record<string, string>> = { '<': '<=', '<=': '<', '>': '>=', '>=': '>' };
const oppositePairs = [
  ['some', 'every'],
  ['find', 'findLast'],
  ['findIndex', 'findLastIndex'],
  ['indexOf', 'lastIndexOf'],
  ['startsWith', 'endsWith'],
  ['shift', 'pop'],
  ['min', 'max'],
  ['floor', 'ceil'],
] as const;
const opposites: ReadonlyMap<string, string> = new Map(
  oppositePairs.flatMap(([a, b]) => [
    [a, b],
    [b, a],
  ]),
);
const searches: ReadonlySet<string> = new Set(['every', 'filter', 'find', 'findLast', 'some']);

export function instrument(file: string, source: string, { except = [], only }: Selection): Instrumented {
  const mutants: Mutant[] = [];
  const occurrences = new Map<string, number>();
  const unseen = new Set([...except, ...(only ?? [])]);
  const print = (node: Node, ancestors: readonly Node[]): string => {
    unseen.delete(nameOf(node));
    const original = source.slice(node.start, node.end);
    if (isMessage(node) || except.includes(nameOf(node))) return original;
    const path = [...ancestors, node];
    const names = path.map(nameOf).filter((name) => name !== '');
    const isSelected = only?.some((name) => names.includes(name)) ?? true;
    const add = (replacement: string): string => {
      const name = `${names[0]}: ${original.replaceAll(/\s+/g, ' ').slice(0, 70).trim()} -> ${replacement}`;
      const count = (occurrences.get(name) ?? 0) + 1;
      occurrences.set(name, count);
      const [id, line] = [`${file}#${mutants.length}`, source.slice(0, node.start).split('\n').length];
      mutants.push({ id, line, name: count === 1 ? name : `${name} (${count})` });
      return JSON.stringify(id);
    };
    const inner = (child: Node): string => print(child, path);
    if (!isSelected) return withChildren(source, node, inner);
    let code =
      withOtherOperator(node, inner, add) ??
      withOtherEnd(node, ancestors.at(-1), inner, add) ??
      withChildren(source, node, inner);
    for (const value of constantsFor(node, ancestors))
      code = `mutantSwitch.condition(${add(String(value))}, ${code}, ${value})`;
    if (!isEntry(node, ancestors)) return code;
    return `...mutantSwitch.entry(${add('removed')}, ${node.type === 'Property' ? `{${code}}` : `[${code}]`})`;
  };
  const { errors, program } = parseSync(file, source, { preserveParens: false });
  if (errors.length > 0) throw new Error(`${file}: ${errors[0]?.message}`);
  const code = print(program, []);
  if (unseen.size > 0) throw new Error(`${file} does not declare ${[...unseen].join(', ')}: correct guard-list.ts`);
  return { code, mutants };
}

function withChildren(source: string, node: Node, print: (child: Node) => string): string {
  const children = (Object.values(node).flat() as (Node | null)[])
    .filter((child): child is Node => child?.type !== undefined)
    .sort((a, b) => a.start - b.start || b.end - a.end);
  let [code, at] = ['', node.start];
  for (const child of children) {
    // The key and the value of a shorthand property overlap.
    if (child.start < at) continue;
    code += source.slice(at, child.start) + print(child);
    at = child.end;
  }
  return code + source.slice(at, node.end);
}

function withOtherOperator(
  node: Node,
  print: (child: Node) => string,
  add: (replacement: string) => string,
): string | undefined {
  if (node.type === 'BinaryExpression' && node.operator in boundaries) {
    const id = add(boundaries[node.operator] ?? '');
    return `mutantSwitch.boundary(${id}, ${print(node.left)}, ${print(node.right)}, (a, b) => a ${node.operator} b)`;
  }
  const opposite = opposites.get(memberOf(node));
  if (node.type !== 'MemberExpression' || opposite === undefined) return undefined;
  const member = `[mutantSwitch.isActive(${add(opposite)}) ? '${opposite}' : '${memberOf(node)}']`;
  const object = node.object.start === node.start ? print(node.object) : `(${print(node.object)})`;
  return `${object}${node.optional ? '?.' : ''}${member}`;
}

/** Exchanges the first and the last element in `at(0)`, `at(-1)` and `[0]`, and reverses the order of a sort. */
function withOtherEnd(
  node: Node,
  parent: Node | undefined,
  print: (child: Node) => string,
  add: (replacement: string) => string,
): string | undefined {
  const objectOf = ({ object, optional, start }: ESTree.MemberExpression): string =>
    `${object.start === start ? print(object) : `(${print(object)})`}${optional ? '?.' : '.'}`;
  if (node.type === 'MemberExpression' && node.computed && numberOf(node.property) === 0) {
    const isWritten =
      parent?.type === 'UpdateExpression' || (parent?.type === 'AssignmentExpression' && parent.left === node);
    return isWritten ? undefined : `${objectOf(node)}at(mutantSwitch.isActive(${add('last')}) ? -1 : 0)`;
  }
  if (node.type !== 'CallExpression' || node.callee.type !== 'MemberExpression') return undefined;
  const [method, argument] = [memberOf(node.callee), node.arguments[0]];
  if (argument === undefined) return undefined;
  if (method === 'sort' || method === 'toSorted')
    return `${objectOf(node.callee)}${method}(mutantSwitch.order(${add('reversed')}, ${print(argument)}))`;
  const index = numberOf(argument);
  if (method !== 'at' || (index !== 0 && index !== -1)) return undefined;
  return `${objectOf(node.callee)}at(mutantSwitch.isActive(${add(index === 0 ? 'last' : 'first')}) ? ${-1 - index} : ${index})`;
}

function numberOf(node: Node): number {
  if (node.type === 'UnaryExpression' && node.operator === '-') return -numberOf(node.argument);
  return node.type === 'Literal' && typeof node.value === 'number' ? node.value : Number.NaN;
}

/** An operand gets the value that removes it from its condition. A whole condition gets the remaining values. */
function constantsFor(node: Node, ancestors: readonly Node[]): readonly boolean[] {
  const [parent, call] = [ancestors.at(-1), ancestors.at(-2)];
  const [own, outer] = [neutralOperand(node), neutralOperand(parent)];
  if (outer !== undefined) return own === outer ? [] : [outer];
  const isTest = (parent?.type === 'IfStatement' || parent?.type === 'ConditionalExpression') && parent.test === node;
  const isResult = parent?.type === 'ArrowFunctionExpression' && parent.expression && parent.body === node;
  const isPredicate = isResult && call?.type === 'CallExpression' && searches.has(memberOf(call.callee));
  if (own !== undefined) return [!own];
  return isTest || isPredicate || ('operator' in node && /^(?:[=!]==|[<>]=?|!)$/.test(node.operator))
    ? [true, false]
    : [];
}

function neutralOperand(node: Node | undefined): boolean | undefined {
  return node?.type === 'LogicalExpression' && node.operator !== '??' ? node.operator === '&&' : undefined;
}

/** An element of an array with several, or a property of a constant whose type is a `Record`. */
function isEntry(node: Node, ancestors: readonly Node[]): boolean {
  const [parent, owner] = [ancestors.at(-1), ancestors.at(-2)];
  if (parent?.type === 'ArrayExpression') return parent.elements.length > 1;
  if (node.type !== 'Property' || owner?.type !== 'VariableDeclarator' || owner.init !== parent) return false;
  return JSON.stringify(owner.id).includes('"name":"Record"');
}

/** A text with a space, or a choice between such texts. */
function isMessage(node: Node): boolean {
  if (node.type === 'ConditionalExpression') return isMessage(node.consequent) && isMessage(node.alternate);
  if (node.type === 'TemplateLiteral') return node.quasis.some(({ value }) => value.raw.includes(' '));
  return node.type === 'Literal' && typeof node.value === 'string' && node.value.includes(' ');
}

function memberOf(node: Node): string {
  return node.type === 'MemberExpression' && !node.computed && node.property.type === 'Identifier'
    ? node.property.name
    : '';
}

function nameOf(node: Node): string {
  const name = 'key' in node ? node.key : 'id' in node && node.type !== 'ClassDeclaration' ? node.id : null;
  return name?.type === 'Identifier' || name?.type === 'PrivateIdentifier' ? name.name : '';
}
