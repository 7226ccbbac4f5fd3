/** The rules that keep log levels and old records inside the state machine. They go by names, not by types. */
import ts from '@typescript/typescript6';
import { resolveImport, type Source } from './source.ts';

const MACHINE = 'src/domain/';
const VALIDITY = `${MACHINE}commands/level.ts`;
const RULES = `${MACHINE}commands/level-rules.ts`;
const OLD_RECORDS = `${MACHINE}old-records/`;

/** The files outside the state machine that may import `LATEST_LEVEL`. */
const LATEST_USERS = [
  // It states the level in the hello.
  'src/swarm/client/release.ts',
  // They raise a log to it.
  'src/swarm/server/level-barrier.ts',
  'src/runs/read/released-run.ts',
];

/** The files that may compare a level. */
const COMPARERS = [
  VALIDITY,
  RULES,
  // The raise.
  `${MACHINE}machine/raise-level.ts`,
  'src/swarm/server/level-barrier.ts',
  // They refuse another release.
  'src/consensus/transport/hello.ts',
  'src/consensus/etcd/election.ts',
];

/** The levels in these files are those of Markdown headings. */
const HEADINGS = /^src\/integrations\/import\/checklist/;

/** An archive holds the JSON of tasks as its release wrote it. */
const ARCHIVE_READER = 'src/swarm/data-dir/run-folder.ts';

const COMPARISON = /^(?:[<>]=?|[!=]==)$/;
/** An operand such as `state.level`, `(view.level ?? 0)`, `(await store.level())` or `LATEST_LEVEL`. */
const LEVEL = /(?:\blevel|_LEVEL)\b(?![.\w])/;
/** What a log level is never compared with. */
const OTHER_VALUE = /^(?:undefined$|')/;

/** Every file that the rules name. */
export const LEVEL_FILES: readonly string[] = [...LATEST_USERS, ...COMPARERS, ARCHIVE_READER];

/** The places where a file depends on the level of the log, or reads old records, although it may not. */
export function levelViolations(source: Source): readonly string[] {
  const { path } = source;
  const imports = path.startsWith(MACHINE) ? [] : forbiddenImports(source);
  const comparisons = COMPARERS.includes(path) || HEADINGS.test(path) ? [] : levelComparisons(source);
  return [...imports, ...comparisons].map((problem) => `${path}:${problem}`);
}

function forbiddenImports({ imported, imports, path }: Source): readonly string[] {
  return imports.flatMap(({ line, name }) => {
    const target = resolveImport(path, name) ?? '';
    if (target.startsWith(OLD_RECORDS) && path !== ARCHIVE_READER)
      return `${line}: imports ${target}: convert the record there, and read today's fields here`;
    const bound = imported.filter((one) => one.line === line).map((one) => one.name);
    const isLatest = LATEST_USERS.includes(path) && bound.join() === `${name}#LATEST_LEVEL`;
    return target === RULES || (target === VALIDITY && !isLatest)
      ? `${line}: imports ${target}: assume the latest level outside the state machine`
      : [];
  });
}

function levelComparisons({ path, syntax }: Source): readonly string[] {
  const remedy = path.startsWith(MACHINE) ? `name a rule in ${RULES}` : 'assume the latest level';
  const found: string[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isBinaryExpression(node) && COMPARISON.test(node.operatorToken.getText())) {
      const operands = [node.left.getText(), node.right.getText()];
      const line = syntax.getLineAndCharacterOfPosition(node.getStart()).line + 1;
      if (operands.some((text) => LEVEL.test(text)) && !operands.some((text) => OTHER_VALUE.test(text)))
        found.push(`${line}: compares the level of the log; ${remedy}`);
    }
    ts.forEachChild(node, visit);
  };
  visit(syntax);
  return found;
}
