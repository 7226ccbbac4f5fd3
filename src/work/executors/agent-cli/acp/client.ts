import type { Millis } from '#base/values/ids.ts';
import { shellWord } from '#base/values/shell-word.ts';
import type { ExecutorName } from '#definitions/agents/executor-name.ts';
import { CUSTOM_VARIABLES } from '../../../clients/variables.ts';
import { unsupportedRestrictionError } from '../../permissions/grants.ts';
import { shellGrant, shellNote } from '../../permissions/shell-grant.ts';
import { Permissions, rulesFor } from '../../permissions/tool-access.ts';
import type { Execution } from '../../port.ts';
import { type AgentClient, type ClientCall, modelOf } from '../client.ts';
import { runsUnasked, unaskedShell } from '../confinement/unasked.ts';
import { CommandLine } from '../custom/command-line.ts';
import { promptWithRules, readerOf } from '../prompt.ts';
import { ACP_AGENT } from './descriptor.ts';
import { AcpDialogue } from './dialogue.ts';

/** How long an agent may take to answer `initialize` by default. `npx` may have to download it first. */
const START_MS: Millis = 60_000;

/** How long text is accepted by default after a turn has ended without a result. */
const LATE_MS: Millis = 2_000;

/** The variable with the path of the script that runs a command in the sandbox. */
const SHELL_VARIABLE = 'RAFT_MANAGER_SANDBOX_SHELL';

/**
 * The remedy for an agent that needs a writable home directory in the strict sandbox. It is not applied automatically,
 * because an agent with another home directory lacks the restrictions of its settings.
 */
const STRICT_REMEDY = `under "sandbox: strict" the home directory is read-only; give the agent an empty one with "acp: sh -c 'HOME=$TMPDIR exec COMMAND'", and its key with envFrom`;

/**
 * Creates a client for an agent that speaks the Agent Client Protocol, such as `acp: copilot --acp`. An execution
 * without a prompt only opens a session.
 *
 * Source: https://agentclientprotocol.com/protocol/v1/overview
 *
 * @throws SwarmError BAD_INPUT if the command line is invalid.
 */
export function acpClient(name: ExecutorName, { lateMs = LATE_MS, startMs = START_MS } = {}): AgentClient {
  const line = new CommandLine(name, { placeholders: ['folder', 'model'], example: 'acp: my-agent --acp' });
  const { program } = line;
  return {
    ...ACP_AGENT,
    name,
    title: program,
    program,
    variables: CUSTOM_VARIABLES,
    login: 'log in, or export a key and list it under envFrom in raft-manager.yaml',
    // A run keeps the values that the project file had at its start, but reads its task file again.
    afterLogin: '(for this run: in its task file, then resume the run)',
    strictRemedy: STRICT_REMEDY,
    validate: (execution) => line.modelError(execution) ?? unsupportedRestrictionError(ownRules(execution), program),
    command: async (call) => ({
      ...(runsUnasked(call.execution) &&
        (await unaskedShell(call, { shell: 'bash' }, async (script) => ({ [SHELL_VARIABLE]: script })))),
      args: line.args({ folder: call.execution.cwd, model: modelOf(call.execution) ?? '' }),
      input: '',
    }),
    createTranscript(call, { environment }) {
      const sandboxShell = environment?.[SHELL_VARIABLE];
      const prompt = call.execution.prompt === undefined ? undefined : promptOf(call, sandboxShell);
      return new AcpDialogue(call, { prompt, hasModelArgument: line.has('model'), sandboxShell, startMs, lateMs });
    },
  };
}

/** The message of a call. The protocol cannot replace an agent's shell, so its model has to call `sandboxShell`. */
function promptOf({ execution, session }: ClientCall, sandboxShell: string | undefined): string {
  const prompt = promptWithRules(execution, session, { ...readerOf(), needsMarker: true });
  if (sandboxShell === undefined) return `${prompt}${commandsNote(execution)}`;
  return `${prompt}Run every shell command as \`${shellWord(sandboxShell)} -c 'COMMAND'\`, with exactly this path and nothing before or after it. Only that form uses the sandbox, and other commands are denied.\n`;
}

/** The line that says which commands are allowed. The agent's own description of its shell cannot say that. */
function commandsNote(execution: Execution): string {
  const strict = execution.sandbox?.mode === 'strict' ? execution.sandbox : undefined;
  const note = shellNote(shellGrant(new Permissions(rulesFor(execution)), strict), strict);
  return note === '' ? '' : `Your shell is restricted.${note}\n`;
}

/**
 * The agent with only the restrictions that the user wrote for it. These park the task, because an `acp:` agent can act
 * without asking. A role's tool list and a tester's inherited rules are only used to answer permission requests.
 */
function ownRules({ agent, consultation }: Execution): Pick<Execution, 'agent'> {
  if (consultation === undefined) return { agent };
  const denied = agent.tools.denied.filter((rule) => !agent.inheritedRules?.includes(rule));
  return { agent: { ...agent, tools: { allowed: undefined, denied } } };
}
