/** Kvorum's sign: two of three copies. */

export function Mark() {
  return (
    <svg class="mark" viewBox="0 0 16 16" aria-hidden="true">
      <circle cx="8" cy="4" r="2.7" />
      <circle cx="3.6" cy="11.6" r="2.7" />
      <circle cx="12.4" cy="11.6" r="2.4" fill="none" />
    </svg>
  );
}
