/** The rules that leave one way to a run: through `Project` and `Run`. They go by names, not by types. */
import ts from '@typescript/typescript6';
import { resolveImport, type Source } from './source.ts';

/** What `Project` and `Run` are made of. */
const INTERNALS = [
  'src/runs/read/archive-log.ts',
  'src/runs/read/catalog.ts',
  'src/runs/host/connect.ts',
  'src/runs/read/log-reader.ts',
  'src/runs/read/names.ts',
  'src/runs/read/run-log.ts',
  'src/runs/read/run-store.ts',
  'src/runs/read/stopped-log.ts',
  'src/domain/task/task-lookup.ts',
];
const INTERNAL_NAMES = ['chooseScope', 'clientOfRun', 'findRun', 'queryRuns', 'run.log'];

const OPENS_CLIENT = ['ClusterClient', 'openClientLink', 'subscribe', 'withClient', 'withSwarm'];
/** The clients of an MCP session and of a hook. */
const BORROWS_CLIENT = ['.linked', '.siblings', '.withNode', 'withNode', 'NodeLink'];

/** The files of surfaces that may open a cluster client. */
const CLIENT_OWNERS = [
  // They hand their connection to `Project`.
  'src/surfaces/api/connect.ts',
  'src/surfaces/mcp/swarm-link.ts',
  // A hook has no time to load `Project`, and hands its link to the operations.
  'src/surfaces/claude-code/node-link.ts',
  // Operator commands.
  'src/surfaces/cli/reach.ts',
  'src/surfaces/cli/commands/cluster/bench.ts',
  'src/surfaces/cli/commands/cluster/crdt.ts',
  'src/surfaces/cli/commands/cluster/log.ts',
  'src/surfaces/cli/commands/cluster/quorum.ts',
  'src/surfaces/cli/commands/cluster/security.ts',
  'src/surfaces/cli/commands/cluster/security-access.ts',
  'src/surfaces/cli/commands/cluster/security-audit.ts',
  'src/surfaces/cli/commands/cluster/security-status.ts',
  'src/surfaces/cli/commands/cluster/snapshot.ts',
  'src/surfaces/cli/commands/status.ts',
  'src/surfaces/cli/commands/cluster/verify.ts',
  'src/surfaces/cli/commands/cluster/why-slow.ts',
];

/** The kinds of queries and commands that are about tasks and runs. */
const TASK_REQUEST =
  /^(runs|tasks?|spec|queue|submit|claim|renew|note|complete|fail|release|cancel|retry|revise|prioritize|comment|approve|grant|\w+-run)$/;

/** Functions that only these files may call. */
const RESTRICTED_CALLS: readonly { name: string; callers: readonly string[]; instead: string }[] = [
  // `sendDecisions` sends them, after `decideTask` has checked them.
  { name: 'commandFor', callers: ['src/runs/host/start.ts', 'src/runs/act/decide.ts'], instead: 'decideTask' },
  { name: 'sendDecisions', callers: ['src/runs/host/start.ts', 'src/runs/act/decide.ts'], instead: 'decideTask' },
  { name: 'startUnattended', callers: ['src/runs/project/run.ts'], instead: 'Run.apply or Run.add' },
  {
    name: 'planResume',
    callers: [
      'src/runs/project/run.ts',
      // It only checks that the run could resume.
      'src/runs/act/revert-plan.ts',
      // The user asks to resume, and the surface chooses the host.
      'src/surfaces/api/run-handle.ts',
      'src/surfaces/board/run-actions.ts',
      'src/surfaces/cli/review-actions.ts',
      'src/surfaces/cli/commands/run.ts',
      'src/surfaces/cli/commands/runs.ts',
      'src/runs/delegate/delegation.ts',
      // The follower of a pull request hosts its repairs.
      'src/runs/follow/rounds.ts',
    ],
    instead: 'Run.apply with a resume policy',
  },
];

/** The files that may subscribe a cluster client to the log. */
const LOG_FOLLOWERS = [
  'src/runs/read/watch.ts',
  // It measures the notices of a swarm that has no runs.
  'src/siblings/performance-benchmarker/temporary-swarm.ts',
];

/** Every file that the rules name. */
export const LISTED_FILES: readonly string[] = [
  ...INTERNALS,
  ...CLIENT_OWNERS,
  ...LOG_FOLLOWERS,
  ...RESTRICTED_CALLS.flatMap(({ callers }) => callers),
];

/** The places where a file of a surface bypasses `Project` and `Run`. */
export function runAccessViolations(source: Source): readonly string[] {
  const { imports, members, names, path } = source;
  const usesOf = (wanted: readonly string[]) => [...names, ...members].filter(({ name }) => wanted.includes(name));
  const internals = imports.filter(({ name }) => INTERNALS.includes(resolveImport(path, name) ?? ''));
  const clients = CLIENT_OWNERS.includes(path) ? [] : usesOf(OPENS_CLIENT);
  const hasClient = usesOf([...OPENS_CLIENT, ...BORROWS_CLIENT]).length > 0;
  const requests = hasClient ? [...search(source, taskRequestOf), ...usesOf(['recordOf'])] : [];
  return [
    ...report(path, [...internals, ...usesOf(INTERNAL_NAMES)], 'internal to Project and Run; use their methods'),
    ...report(path, clients, 'only operator commands open a cluster client; use Project'),
    ...report(path, requests, 'a request about tasks in a file with a cluster client; send it through Run'),
  ];
}

/** The places in any layer that send a decision, resume a run or follow the log by themselves. */
export function secondPathViolations(source: Source): readonly string[] {
  const { path } = source;
  const calls = search(source, (node) => (ts.isCallExpression(node) ? calleeOf(node) : undefined));
  const followers = LOG_FOLLOWERS.includes(path) ? [] : search(source, subscriptionOf);
  return [
    ...RESTRICTED_CALLS.filter(({ callers }) => !callers.includes(path)).flatMap(({ instead, name }) =>
      report(
        path,
        calls.filter((call) => call.name === name),
        `use ${instead}`,
      ),
    ),
    ...report(path, followers, `follow the log through ${LOG_FOLLOWERS[0]}`),
  ];
}

type Places = Source['names'];

function report(path: string, places: Places, problem: string): readonly string[] {
  return places.map(({ line, name }) => `${path}:${line}: ${name}: ${problem}`);
}

/** The nodes for which `nameOf` returns a name. */
function search({ syntax }: Source, nameOf: (node: ts.Node) => string | undefined): Places {
  const places: Places[number][] = [];
  const visit = (node: ts.Node): void => {
    const name = nameOf(node);
    if (name !== undefined) places.push({ name, line: syntax.getLineAndCharacterOfPosition(node.getStart()).line + 1 });
    ts.forEachChild(node, visit);
  };
  visit(syntax);
  return places;
}

function calleeOf({ expression }: ts.CallExpression | ts.NewExpression): string {
  return (ts.isPropertyAccessExpression(expression) ? expression.name : expression).getText();
}

function taskRequestOf(node: ts.Node): string | undefined {
  if (!ts.isPropertyAssignment(node) || node.name.getText() !== 'kind') return undefined;
  return ts.isStringLiteral(node.initializer) && TASK_REQUEST.test(node.initializer.text) ? node.getText() : undefined;
}

function subscriptionOf(node: ts.Node): string | undefined {
  if (!ts.isObjectLiteralExpression(node)) return undefined;
  const { parent } = node;
  const isArgument = ts.isCallExpression(parent) || ts.isNewExpression(parent);
  return isArgument && OPENS_CLIENT.includes(calleeOf(parent)) ? node.getText().match(/\bonNotice\b/)?.[0] : undefined;
}
