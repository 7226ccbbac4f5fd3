/** Classifies environment variables by their effect on the programs of coding agents. */
import { type Environment, mayBeInherited } from '#definitions/hooks/environment.ts';
import { CLIENTS } from '../clients/catalog.ts';

/** Matches our own variables, those of the clients' runtimes, and those by which any program finds settings and commands. */
const CONFIGURES = /^((RAFT_MANAGER|BUN|GIT|NODE_TLS)_.*|NODE_PATH|HOME|PATH|SHELL)$/;

/** Whether a variable can change the account, endpoint, settings or code of an agent's program. */
export function configuresAgent(name: string): boolean {
  const isOfClient = CLIENTS.some(({ namespace, variables }) => namespace.test(name) || variables.test(name));
  return isOfClient || CONFIGURES.test(name) || !mayBeInherited(name);
}

/** Matches the variables that a session of any agent, our hooks and `npx` set for their children. */
const OF_SESSION = /^(AI_AGENT|RAFT_MANAGER_(AGENT|CAPABILITIES)|npm_command)$/;

/** `environment` without the variables that identify the calling session, or that are valid only while it runs. */
export function withoutSession(environment: Environment): Environment {
  const isOfSession = (name: string): boolean =>
    OF_SESSION.test(name) || CLIENTS.some((one) => one.sessionVariables?.test(name) && !one.variables.test(name));
  return Object.fromEntries(Object.entries(environment).filter(([name]) => !isOfSession(name)));
}
