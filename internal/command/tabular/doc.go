// Package tabular writes figures as people and programs read them: aligned tables, numbers with a
// sensible number of digits, and JSON.
package tabular
