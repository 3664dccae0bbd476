"""Turn stored rows into the table of cells. No text and no drawing.

load, frames                    a trial is a row of a data frame
upgrade, corrected_trials       that of an older run gets today's shape
condition_columns               it has a column for each condition
condition_keys, conditions      a record of them is its key, which is named last
measures, statistic             what is measured, and its median, mean or percentile
cell_table                      a cell has the trials of equal conditions
results                         all of that for one run, and for its sections
"""
