/** The attempt of a tester or planner: one question in a disposable checkout of the result. */

import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { plain } from '#base/shell/plain-text.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { shortened } from '#base/values/text.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { RunGoal, TaskRole } from '#domain/goal/goal.ts';
import { isEarlyAttempt } from '#domain/goal/round.ts';
import { withRunAttachments } from '#domain/run/attachments.ts';
import { isUndelivered } from '#domain/task/note.ts';
import { bareId } from '#domain/task/task-id.ts';
import { withEscapes } from '#prompts/blocks.ts';
import { correctionMessage } from '#prompts/feedback.ts';
import { grantsText } from '#prompts/passages.ts';
import { lastVerifyTime } from '../../checks/verify-time.ts';
import { findNamedAgents, searchFor } from '../../executors/agent-files/named-agents.ts';
import { CommandWatch } from '../../executors/calls/command-watch.ts';
import { withHistoryListener } from '../../executors/history.ts';
import type { Execution, Executor } from '../../executors/port.ts';
import { FAILED } from '../../executors/results/failures.ts';
import { treeOf, type Worktree } from '../../git/place.ts';
import type { SandboxPolicy } from '../../sandbox/policy.ts';
import { findRepository } from '../../worktree/checkout/check.ts';
import { enterDirectory } from '../../worktree/files/directory.ts';
import { testerEnvironment } from '../../worktree/isolation/environment.ts';
import { offerOf } from '../goal/agent-offer.ts';
import { WHOLE_SCOPE } from '../goal/carried-verdicts.ts';
import { type ResultView, withEarlyReport } from '../goal/early-view.ts';
import type { RoleQuestion } from '../goal/port.ts';
import { replanQuestion } from '../goal/replanner.ts';
import { RoleCheckout } from '../goal/role-checkout.ts';
import { runtimeVersions } from '../goal/runtimes.ts';
import { type CheckSetting, carriedOutcome, testerQuestion } from '../goal/tester.ts';
import { hashTerms, readTesterScope } from '../goal/tester-scope.ts';
import { commentsIn } from '../lease/comments.ts';
import type { OpenedAttempt } from '../open-attempt.ts';
import { type AttemptOutcome, outcomeOfRound, reportOfRound } from '../outcome.ts';
import { filesNamedIn } from '../reviewer/call.ts';
import { chooseAgent } from '../reviewer/choice.ts';
import { type ConsultedAgent, consult } from '../reviewer/consultation.ts';
import { ResumableCall } from '../reviewer/resumable-call.ts';
import { AgentRounds } from './agent-rounds.ts';
import type { AttemptContext } from './attempt-context.ts';
import type { AttemptOptions } from './attempt-options.ts';
import { type AttemptSandbox, openSandbox } from './attempt-sandbox.ts';
import { openCandidate, prepareProofs } from './early-attempt.ts';
import { whyNotConfined } from './strict-attempt.ts';
import { recoveryOf } from './supervise.ts';
import { openTesterProof, type TesterProof } from './tester-proof.ts';
import { prepareInTurn } from './tester-turns.ts';

/** How often the agent may answer: once, and then with two corrections. */
const MAX_ANSWERS = 3;

interface RoleAttempt extends AttemptContext, Pick<OpenedAttempt, 'task'> {
  readonly role: TaskRole;
  /** The execution that an ordinary task would get, which supplies the identity and the limits. */
  readonly execution: Execution;
  /** Calls `superviseExecutor` for this attempt. */
  supervise(executor: Pick<Executor, 'execute'>): Pick<Executor, 'execute'>;
}

interface Conversation extends RoleAttempt {
  readonly agent: ConsultedAgent;
  readonly call: ResumableCall;
  readonly checkout: RoleCheckout;
  readonly commands: CommandWatch;
  readonly sandbox: SandboxPolicy | undefined;
  /** How long `verify` took when it last passed on this machine. */
  readonly verifyMs: Millis | undefined;
}

/** Ends an attempt that has the files of an interrupted call, but whose client no longer has that conversation. */
class ConversationLost extends Error {}

/**
 * Runs the attempt of a tester or planner, and returns its outcome.
 *
 * @throws SwarmError BAD_INPUT if this machine cannot run the agent; STALE_FENCE; the reason of the lease's signal.
 */
export async function runRole(attempt: RoleAttempt): Promise<AttemptOutcome> {
  const { options, record, role, task } = attempt;
  const { machine } = options;
  const goal = machine.runs.get(record.runId ?? '')?.plan.goal;
  if (goal === undefined) return { kind: 'failed', next: 'final', reason: `a ${role.name} needs a run with a goal` };
  const tasks = () => [...machine.tasks.values()].filter(({ runId }) => runId === record.runId);
  const readHead = (): ResultView => ({
    commit: machine.queues.get(task.worktree.run)?.head ?? task.worktree.base,
    record: machine.tasks.get(record.id) ?? record,
    tasks,
  });
  const asked = { ...attempt, goal };
  if (!isEarlyAttempt(record)) {
    const head = { ...asked, ...readHead(), record: withEarlyReport(record, goal, tasks()) };
    return examine(head, (checkout) => openTesterProof(checkout, head));
  }
  const candidate = await openCandidate(asked, readHead());
  if (typeof candidate === 'string') return { kind: 'handed-back', reason: candidate };
  return examine({ ...asked, ...candidate }, async (checkout) => prepareProofs(checkout, asked, readHead));
}

/** Asks the agent of the role about `commit`, in a checkout of its own. */
async function examine(
  attempt: RoleAttempt & ResultView & { readonly goal: RunGoal },
  openProof: (checkout: Worktree) => Promise<TesterProof>,
): Promise<AttemptOutcome> {
  const { commit, execution, goal, options, record, role, task, tasks } = attempt;
  const { directory } = task.worktree;
  const repository = await findRepository(options.workspace);
  const source = { coders: [options.definition], directory, repository };
  const agent = await chooseAgent(role, { ...options, ...source, model: execution.model });
  const unconfined = await whyNotConfined(record.spec, { ...options, definition: agent.definition });
  if (unconfined !== undefined)
    return { kind: 'failed', next: 'retry', code: 'SANDBOX_UNAVAILABLE', reason: unconfined };
  const trusted = filesNamedIn(agent.executor.name, task.worktree);
  const checkout = await RoleCheckout.open({ ...attempt, commit, trusted });
  const { path } = checkout.worktree;
  let sandbox: AttemptSandbox | undefined;
  let call: ResumableCall | undefined;
  try {
    const proof = await openProof(checkout.worktree);
    const facts = { checkout: path, commit, goal, record, tasks, unrunTests: proof.unrunTests };
    const terms = hashTerms(facts);
    const scope = role.name === 'tester' ? await readTesterScope(checkout.worktree, facts) : WHOLE_SCOPE;
    const setting = { ...facts, scope, terms, tree: await treeOf(checkout.worktree.place, commit) };
    const subject = [commit, goal, role, task.worktree, task.env, terms, scope.carried];
    call = await ResumableCall.open(checkout.worktree, { agent, owner: bareId(record.id), subject });
    if (!scope.needsAgent) return await proof.beside(async () => carriedOutcome(setting));
    const failed = await prepareInTurn(checkout, { ...attempt, call });
    if (failed !== undefined) return failed;
    sandbox = await openSandbox({ ...options, ...agent, temporary: checkout.temporary }, record.spec, path);
    const commands = new CommandWatch(call.inherited?.commands);
    const verifyMs = await lastVerifyTime(checkout.worktree.place, task.worktree);
    const conversation = { ...attempt, agent, call, checkout, commands, sandbox: sandbox?.policy, verifyMs };
    const question = await questionOf(conversation, setting);
    const message = withRunAttachments(question.message, record, options.machine.runs);
    return await proof.beside(() => ask(conversation, { ...question, message }));
  } catch (error) {
    if (!(error instanceof ConversationLost)) throw error;
    await call?.forget();
    return { kind: 'handed-back', reason: `the conversation of the ${role.name} is gone, so it starts again` };
  } finally {
    await checkout.close().finally(() => sandbox?.release());
  }
}

async function questionOf(
  { agent, call, checkout, commands, host, lease, options, record, role, sandbox, task }: Conversation,
  setting: CheckSetting & Pick<TesterProof, 'unrunTests'>,
): Promise<RoleQuestion> {
  if (role.name === 'planner') {
    const offer = offerOf(await assignableAgents(record.spec, options));
    const project = { ...task.worktree, environment: host.environment, signal: lease.signal };
    return replanQuestion(setting, offer, await runtimeVersions(checkout.worktree, project));
  }
  const { restored } = checkout;
  return testerQuestion({ ...setting, agent, commands, id: call.id, restored, sandbox });
}

async function assignableAgents(spec: TaskSpec, options: AttemptOptions): Promise<readonly AgentDefinition[]> {
  return (await findNamedAgents(searchFor(spec, options))).trusted(spec);
}

async function ask(conversation: Conversation, question: RoleQuestion): Promise<AttemptOutcome> {
  const { agent, call: resumable, checkout, host, lease, role, supervise } = conversation;
  const { worktree } = checkout;
  let answers = 1;
  const execute = async (call: Execution) => {
    const environment =
      role.name === 'tester'
        ? await testerEnvironment(worktree, host.confinement, call)
        : { ...call.environment, RAFT_PLAN_ATTEMPT: String(answers) };
    return agent.executor.execute({ ...withUpdates(call, question), environment });
  };
  const { execution, executor } = prepareCall(
    { ...conversation, agent: { ...agent, executor: { ...agent.executor, execute } } },
    question,
  );
  const rounds = new AgentRounds(supervise(executor), execution, { lease, isSteerable: false });
  for (let correction: string | undefined; ; answers += 1) {
    // Drops the `result` that a worker function reports: the role's result must come from its validated answer.
    const { result: _result, ...answer } = await rounds.run(correction);
    await resumable.end(answer);
    if (answer.outcome !== 'completed') return outcomeOfRound(answer);
    const [report, changes] = [reportOfRound(answer), await checkout.changes()];
    const reading = question.read({ ...answer, ...changes });
    if (!('errors' in reading)) return { ...report, ...reading };
    if (answers === MAX_ANSWERS) {
      const reason = plain(`the ${role.name} gave no valid answer: ${reading.errors.join('; ')}`);
      const broken = { kind: 'failed', code: FAILED.BROKEN_ANSWER.code, next: 'final' } as const;
      return { ...report, ...(reading.fallback ?? { ...broken, reason: shortened(reason, MAX_LINE_CHARS) }) };
    }
    const failed = changes.modified.length === 0 ? undefined : await checkout.prepare(resumable);
    if (failed !== undefined) return { ...report, ...failed };
    // Restoring the files does not remove their text from the conversation.
    if (changes.instructions.length > 0) rounds.discardConversation();
    correction = correctionMessage(reading.errors);
  }
}

function prepareCall(conversation: Conversation, question: RoleQuestion): ReturnType<typeof consult> {
  const { agent, call, checkout, commands, host, role, sandbox, task, verifyMs } = conversation;
  const { base, directory, verify } = task.worktree;
  const caller = {
    ...conversation.execution,
    ...present({ sandbox }),
    worktree: { verify: role.name === 'tester' ? verify : undefined, ...present({ verifyMs }) },
    onNewConversation() {
      // A new conversation could take the files of the earlier one for a part of the result.
      if (call.inherited !== undefined) throw new ConversationLost();
    },
  };
  const { execution, executor } = consult({
    ...{ agent, base, caller, question, checkout: checkout.worktree, confinement: host.confinement },
    cwd: enterDirectory(checkout.worktree, directory),
    variables: { ...checkout.environment, ...question.variables },
    recovery: recoveryOf(conversation),
  });
  const progress = () => ({
    baseline: { digest: checkout.digest, restored: checkout.restored },
    commands: commands.ends,
  });
  return { execution: call.attach(execution, progress), executor };
}

/**
 * Adds grants, comments and the follow-up to the message and the prompt of a call. Both must be complete, because a new
 * conversation gets only the message of a consultation, and a function only the prompt.
 */
function withUpdates(call: Execution, { message: opening, onEntry, rules, textFormat }: RoleQuestion): Execution {
  const followUp = call.followUp && withEscapes(call.followUp);
  const comments = commentsIn(call.notes.filter((note) => !isUndelivered(note)));
  const grants = call.granted && grantsText(call.granted);
  const message = [opening, grants, comments && withEscapes(comments), followUp].filter(Boolean).join('\n\n');
  return {
    ...call,
    ...present({ followUp, history: onEntry && withHistoryListener(call.history, onEntry) }),
    consultation: { ...call.consultation, message, rules },
    prompt: [rules.join('\n'), message, textFormat].filter(Boolean).join('\n\n'),
  };
}
