/** Executes a run with the schemas that its workflow declares. A bundle without declarations gets a plain instance. */

import type { Workflow } from '../../../contracts/authoring/workflow/index.ts';
import type { WorkflowGuest, WorkflowHost, WorkflowInput } from '../../../contracts/index.ts';
import { Instance } from './instance.ts';
import { hasDeclarations, inSequence, memberOf } from './schemas.ts';
import { SignalScreen } from './signal-screen.ts';
import { addValidation, validatedEventWaits } from './validated-context.ts';

type Start = Extract<WorkflowInput, { kind: 'start' }>;

export function instanceOf(
  workflows: ReadonlyMap<string, Workflow>,
  host: WorkflowHost,
): WorkflowGuest {
  if (!workflows.values().some(hasDeclarations)) return new Instance(workflows, host);
  const validated = new Map(workflows);
  const instance = new Instance(validated, host);
  const screen = new SignalScreen(instance);
  let hasStarted = false;
  const deliver = (json: string): void => {
    if (!hasStarted) {
      // The first input of a run is its start, which names the workflow and the event.
      const start = JSON.parse(json) as Start;
      const definition = workflows.get(start.workflow);
      if (definition && hasDeclarations(definition)) {
        validated.set(start.workflow, withValidation(definition, start, screen));
        Object.assign(instance, { events: validatedEventWaits(instance, definition) });
      }
      hasStarted = true;
    }
    instance.deliver(json);
    screen.screen();
  };
  return { deliver, runTask: instance.runTask, status: instance.status };
}

function withValidation(
  definition: Workflow,
  { event, isContinuation }: Start,
  screen: SignalScreen,
): Workflow {
  // The input of a continuation is not the event's payload.
  const payload = event && !isContinuation ? memberOf(definition.events, event.name) : undefined;
  return {
    ...definition,
    input: payload ? inSequence(payload, definition.input) : definition.input,
    run: (ctx, input) => {
      addValidation(ctx, definition, screen);
      return definition.run(ctx, input);
    },
  };
}
