/** The rule that no module recognizes an error or a notice by its wording. It goes by names, not by types. */
import ts from '@typescript/typescript6';

const ERROR_TEXT =
  /^(message|reason|error|warning|notice|note|summary|account|evidence|messageOf|lineOf|String\(error\))$/;
const SEARCHES = /^(endsWith|includes|indexOf|match|matchAll|replace|replaceAll|search|split|startsWith)$/;

/** Files in which this name holds a text that they may read. */
const EXCEPTIONS: Readonly<Record<string, string>> = {
  // They write the text themselves.
  'src/base/errors/reasons.ts': 'reason',
  'src/consensus/storage/wal-damage.ts': 'message',
  'src/domain/queue/queue-record.ts': 'notice',
  'src/domain/task/submission-gate.ts': 'reason',
  // It reads the records of earlier log levels.
  'src/domain/old-records/texts.ts': 'reason',
  // They classify the errors of the program or library that they call.
  'src/definitions/agents/yaml-causes.ts': 'message',
  'src/consensus/etcd/gateway.ts': 'reason',
  'src/work/executors/agent-cli/codex/client.ts': 'message',
  'src/work/executors/agent-cli/gemini/client.ts': 'message',
  'src/work/executors/agent-cli/opencode/client.ts': 'error',
  'src/integrations/github/forge.ts': 'message',
  'src/integrations/import/github-issues.ts': 'message',
  'src/base/shell/parent-shell.ts': 'message',
  // The message of a commit or of a reflog entry.
  'src/work/worktree/commit/catch-up.ts': 'message',
  'src/runs/read/git-facts.ts': 'message',
  'src/work/worktree/commit/closing-keywords.ts': 'message',
  'src/work/worktree/commit/left-behind.ts': 'message',
  'src/work/worktree/commit/lineage.ts': 'message',
  'src/work/worktree/files/local-commits.ts': 'message',
  'src/work/worktree/commit/reconcile.ts': 'message',
  'src/work/worktree/commit/reflog.ts': 'message',
  'src/work/worktree/record/task-commits.ts': 'message',
  'src/work/worktree/result/revert.ts': 'message',
};

/** The reasons that the log stores as their only mark of a state, and that are compared whole. Add a field instead of another. */
const FIXED_REASONS = ['ABANDONED', 'SUSPENDED', 'WAITING_FOR_AGENT', 'WAITING_FOR_TURN'];

/** The places that search the text of an error for words, or for a constant of another module. */
export function wordingViolations(file: ts.SourceFile): readonly string[] {
  const found: string[] = [];
  const visit = (node: ts.Node): void => {
    const [text, pattern] = operandsOf(node);
    const name = text === undefined ? '' : nameOf(text);
    const isExempt = EXCEPTIONS[file.fileName] === name && text?.getText() !== 'error.message';
    if (ERROR_TEXT.test(name) && !isExempt && pattern !== undefined && hasWords(pattern, file)) {
      const line = file.getLineAndCharacterOfPosition(node.getStart()).line + 1;
      found.push(`${file.fileName}:${line}: ${name}: matches the wording of an error; use its kind, code or details`);
    }
    ts.forEachChild(node, visit);
  };
  visit(file);
  return found;
}

/** Of a search in a text, or its comparison with a phrase. */
function operandsOf(node: ts.Node): readonly [text?: ts.Expression | undefined, pattern?: ts.Expression | undefined] {
  if (ts.isBinaryExpression(node) && /^[!=]==$/.test(node.operatorToken.getText())) {
    const { left, right } = node;
    const isConstant = ts.isIdentifier(right) && !FIXED_REASONS.includes(right.text);
    return isConstant || (ts.isStringLiteralLike(right) && right.text.includes(' ')) ? [left, right] : [];
  }
  if (!ts.isCallExpression(node) || !ts.isPropertyAccessExpression(node.expression)) return [];
  const { expression: receiver, name } = node.expression;
  if (name.text === 'test' || name.text === 'exec') return [node.arguments[0], receiver];
  return SEARCHES.test(name.text) ? [receiver, node.arguments[0]] : [];
}

/** `message` of `(error.message ?? '').trim()`, and `messageOf` of `messageOf(error)`. */
function nameOf(node: ts.Expression): string {
  if (ts.isParenthesizedExpression(node)) return nameOf(node.expression);
  if (ts.isBinaryExpression(node)) return nameOf(node.left);
  if (ts.isPropertyAccessExpression(node)) return node.name.text;
  if (!ts.isCallExpression(node) || node.expression.getText() === 'String') return node.getText();
  return nameOf(ts.isPropertyAccessExpression(node.expression) ? node.expression.expression : node.expression);
}

function hasWords(pattern: ts.Expression, file: ts.SourceFile): boolean {
  if (!ts.isIdentifier(pattern)) return /['"`/].*[a-z]{3}/is.test(pattern.getText());
  const constants = file.statements.filter(ts.isVariableStatement).flatMap((one) => one.declarationList.declarations);
  const value = constants.find(({ name }) => name.getText() === pattern.text)?.initializer;
  return value === undefined ? /^[A-Z_]+$/.test(pattern.text) : hasWords(value, file);
}
