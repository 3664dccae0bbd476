graph [
node [ id 0 Battery 10 ]
node [ id 1 Battery 90 ]
edge [ source 0 target 1 ]
]
