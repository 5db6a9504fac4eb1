/* Draws a progress bar with the bytes, the average speed and the remaining time. */
#include "deploy/client/progress.h"

#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "deploy/client/output.h"

#define BAR	  "===================="
#define BAR_WIDTH ((int)sizeof(BAR) - 1)

struct measurement {
	double seconds, bytes, done, total;
};

/* A value that is missing or implausible counts as 0. */
static double next_number(char **text)
{
	double number = strtod(*text, text);

	return number > 0 && number < 1e18 ? number : 0;
}

static struct measurement parse_measurement(char *line)
{
	struct measurement m = {};

	m.bytes = next_number(&line);
	m.done = next_number(&line);
	m.total = next_number(&line);
	return m;
}

static const char *format_bytes(double bytes)
{
	return as_size(pack("f", bytes));
}

static const char *format_remaining(double seconds)
{
	if (seconds < 100)
		return format("%.0f s", seconds + 0.5);
	return seconds < 6000 ? format("%.0f min", seconds / 60)
			      : format("%.1f h", seconds / 3600);
}

/* The first measurement is the baseline, because a backup starts from its previous copy. */
static const char *describe(const struct measurement *first, const struct measurement *m)
{
	double elapsed = m->seconds - first->seconds;
	const char *text = format_bytes(m->bytes);

	if (m->bytes > first->bytes && elapsed > 0)
		text = format("%s, %s/s", text,
			      format_bytes((m->bytes - first->bytes) / elapsed));
	/* An import measures its work in coarse steps, so a bar at 0% would look stalled. */
	if (m->total == 0 || m->done == 0)
		return text;
	/* The total may be an estimate, so the work is not complete until the input ends. */
	if (m->done >= m->total)
		return format("[%s] 99%% %s", BAR, text);
	if (m->done > first->done)
		text = format("%s, %s left", text,
			      format_remaining(elapsed * (m->total - m->done) /
					       (m->done - first->done)));
	return format("[%-*.*s] %2d%% %s", BAR_WIDTH, (int)(BAR_WIDTH * m->done / m->total),
		      BAR, (int)(100 * m->done / m->total), text);
}

/* Omits the figures that do not fit, so that none is shown in part. */
static const char *fit(const char *text, size_t width)
{
	const char *comma;

	if (strlen(text) <= width)
		return text;
	text = format("%.*s", (int)width + 1, text);
	comma = strrchr(text, ',');
	return format("%.*s", (int)(comma != NULL ? (size_t)(comma - text) : width), text);
}

static void draw(FILE *stream, const char *label, struct measurement m)
{
	static struct measurement first;
	struct arena *outer = begin_scope();
	struct winsize window = {};

	m.seconds = monotonic_seconds();
	if (first.seconds == 0)
		first = m;
	ioctl(fileno(stream), TIOCGWINSZ, &window);
	/* The cursor returns to the margin, so that a message can replace the bar. */
	fprintf(stream, "%s\033[K\r",
		fit(format("%s %s", escaped(label), describe(&first, &m)),
		    window.ws_col > 0 ? window.ws_col - 1U : 79));
	flush_output();
	end_scope(outer);
}

void show_progress(const char *label)
{
	char line[256];

	while (fgets(line, sizeof(line), stdin) != NULL)
		draw(stdout, label, parse_measurement(line));
}

void draw_progress(const char *label, double bytes, double done, double total)
{
	if (!isatty(STDERR_FILENO) || equal(or_else(environment("TERM"), "dumb"), "dumb"))
		return;
	draw(stderr, label, (struct measurement){.bytes = bytes, .done = done, .total = total});
	invocation.shows_progress = true;
}
