/** Draws the steps of a run or plan as a dependency graph. */
import { layOutGraph } from '../graph-layout.ts';

interface Step {
  readonly step: string;
  readonly skill: string;
  readonly state: string;
  readonly needs: readonly string[];
}

const [WIDTH, HEIGHT, MARGIN] = [150, 44, 2];
const NAME_MAX = 18;
const short = (text: string): string =>
  text.length > NAME_MAX ? `${text.slice(0, NAME_MAX - 1)}…` : text;

/** `show` is called when the user clicks a step. */
export function Graph({ steps, show }: { steps: readonly Step[]; show?: (step: string) => void }) {
  if (steps.length < 2) return null;
  const layout = layOutGraph(
    steps.map(({ step, needs }) => ({ id: step, needs })),
    {
      boxWidth: WIDTH,
      boxHeight: HEIGHT,
      columnGap: 46,
      rowGap: 14,
      origin: { x: MARGIN, y: MARGIN },
      arrowGap: 0,
    },
  );
  const [width, height] = [layout.width + 2 * MARGIN, layout.height + 2 * MARGIN];
  return (
    <section class="card graph" aria-label="graph of the steps">
      <svg width={width} height={height} role="img" aria-label={`${steps.length} steps`}>
        {layout.edges.map((edge) => (
          <path key={edge} d={edge} />
        ))}
        {steps.map(({ step, skill, state }) => {
          const { x, y } = layout.positionOf(step);
          return (
            // Keyboard users have the same steps as buttons in the list below.
            // biome-ignore lint/a11y/noStaticElementInteractions: see above
            <g
              key={step}
              class={state}
              onClick={() => show?.(step)}
              transform={`translate(${x} ${y})`}
            >
              <title>{`${step}: ${skill}, ${state}`}</title>
              <rect width={WIDTH} height={HEIGHT} rx="8" />
              <text x="11" y="19">
                {short(step)}
              </text>
              <text x="11" y="35" class="dim">
                {short(skill)}
              </text>
            </g>
          );
        })}
      </svg>
    </section>
  );
}
