import { AND_RESTART } from '#base/errors/reasons.ts';
import type { Millis } from '#base/values/ids.ts';
import type { ExecutorName } from '#definitions/agents/executor-name.ts';
import type { Execution } from '../../port.ts';
import { type AgentClient, type ClientCall, modelOf } from '../client.ts';
import { CUSTOM_VARIABLES } from '../client-variables.ts';
import { CommandLine } from '../custom/command-line.ts';
import { unsupportedRestrictionError } from '../grants.ts';
import { promptWithRules, readerOf } from '../prompt.ts';
import { AcpDialogue } from './dialogue.ts';

/** How long an agent may take to answer `initialize` by default. `npx` may have to download it first. */
const START_MS: Millis = 60_000;

/** The user must choose this, because an agent with another home directory lacks the restrictions of its settings. */
const STRICT_REMEDY = `under "sandbox: strict" the home directory is read-only; give the agent an empty one with "acp: sh -c 'HOME=$TMPDIR exec COMMAND'", and its key with envFrom`;

/**
 * Creates a client for an agent that speaks the Agent Client Protocol, such as `acp: copilot --acp`.
 *
 * Source: https://agentclientprotocol.com/protocol/v1/overview
 *
 * @throws SwarmError BAD_INPUT if the command line is invalid.
 */
export function acpClient(name: ExecutorName, { startMs = START_MS } = {}): AgentClient {
  const line = new CommandLine(name, { placeholders: ['folder', 'model'], example: 'acp: my-agent --acp' });
  const { program } = line;
  return {
    name,
    title: program,
    program,
    variables: CUSTOM_VARIABLES,
    login: `log in, or pass a key with envFrom ${AND_RESTART}`,
    strictRemedy: STRICT_REMEDY,
    reports: 'unknown',
    validate: (execution) => line.modelError(execution) ?? unsupportedRestrictionError(ownRules(execution), program),
    command: async ({ execution }) => ({
      args: line.args({ folder: execution.cwd, model: modelOf(execution) ?? '' }),
      input: '',
    }),
    createTranscript: (call) =>
      new AcpDialogue(call, { prompt: promptOf(call), hasModelArgument: line.has('model'), startMs }),
  };
}

function promptOf({ execution, session }: ClientCall): string {
  return promptWithRules(execution, session, { ...readerOf(), needsMarker: true });
}

/**
 * The agent with only the restrictions that the user wrote for it. An agent need not ask for permission, so these park
 * its task. The tools of a role and the rules that a tester inherits only decide its requests.
 */
function ownRules({ agent, consultation }: Execution): Pick<Execution, 'agent'> {
  if (consultation === undefined) return { agent };
  const denied = agent.tools.denied.filter((rule) => !agent.inheritedRules?.includes(rule));
  return { agent: { ...agent, tools: { allowed: undefined, denied } } };
}
